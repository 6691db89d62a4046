"""The card that a plan assumes for a device of which it knows only the memory."""

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True, slots=True)
class Card:
    name: str
    gib: int
    tflops: float
    """Peak speed in dense bfloat16 products, 10^12 operations a second."""
    memory_gb_s: float


CARDS = (
    Card(name="RTX A4000", gib=16, tflops=77.0, memory_gb_s=448.0),
    Card(name="A10", gib=24, tflops=125.0, memory_gb_s=600.0),
    Card(name="A100", gib=40, tflops=312.0, memory_gb_s=1555.0),
    Card(name="RTX A6000", gib=48, tflops=155.0, memory_gb_s=768.0),
    Card(name="H100", gib=80, tflops=989.0, memory_gb_s=3350.0),
)
"""For each size, a card that is often rented."""


def assume_card(gib: float) -> Card:
    """The card whose memory is nearest. A driver shows less than the nominal size.

    >>> assume_card(44.99).name, assume_card(141).name
    ('RTX A6000', 'H100')
    """
    return min(CARDS, key=lambda card: abs(card.gib - gib))
