"""Adds the product of two adapters to a weight matrix, without losing it in bfloat16.

A bfloat16 weight of 0.02 has neighbours 1e-4 away. Most of an adapter's change is less than half of that, so rounding
to the nearest value gives the old weight back: engines and exports would lack most of a short training. Here a sum is
rounded up with the probability of its distance from the value below (stochastic rounding, Gupta et al. 2015, arXiv
1502.02551). That keeps every change on average. The draws depend only on the base matrix: the same adapters
always give the same weights, and a weight without a change stays exact. A merged matrix gets other draws, so the errors
of merges in a row do not add up in one direction.
"""

import torch

BLOCK = 2**22
"""Most numbers that exist in float32 at one time."""
_LOST = 2**16
"""bfloat16 is a float32 without its lower 16 bits."""


def add_product(weight: torch.Tensor, left: torch.Tensor, right: torch.Tensor) -> torch.Tensor:
    """`weight` [M, N] + `left` [M, R] @ `right` [R, N], which are float32. The result has the dtype of `weight`, and
    the device of the other two.
    """
    if weight.dtype != torch.bfloat16:
        return (weight.to(left.device, torch.float32) + left @ right).to(weight.dtype)
    generator = torch.Generator().manual_seed(0)
    # A row's number XOR a column's is uniform, and independent for any two places. That is cheaper than M x N draws.
    rows, columns = (
        torch.randint(_LOST, (size,), generator=generator, dtype=torch.int32).to(left.device) for size in weight.shape
    )
    # A hash of the first rows changes every draw. It stays a tensor, so the host does not wait for the device.
    first_rows = weight[:8].to(left.device).contiguous().view(torch.int16).long()
    rows = rows ^ ((first_rows * columns).sum() % _LOST).int()
    result = torch.empty_like(weight, device=left.device)
    step = max(1, BLOCK // len(columns))
    for part in (slice(start, start + step) for start in range(0, len(rows), step)):
        bits = weight[part].to(left.device).float().addmm_(left[part], right).view(torch.int32)
        result[part] = bits.add_(rows[part, None] ^ columns).bitwise_and_(-_LOST).view(torch.float32)
    return result
