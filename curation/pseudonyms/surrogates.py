"""The pseudonym of one value under a key.

Numbers are permuted, so two never share a pseudonym. A permutation is a Feistel network with HMAC-SHA256 as its round
function, repeated until the result is in the wanted set (cycle walking; Black and Rogaway, 2002).
"""

import hmac
import re
import unicodedata
from collections.abc import Callable
from math import isqrt
from string import ascii_lowercase, ascii_uppercase, digits

from curation.personal_data import Kind, check_digits, unify_signs

WIDTHS: dict[Kind, int] = {"CPF": 11, "CNPJ": 14, "CEP": 8}
"""Characters without punctuation. A number that is stored as an integer lacks its leading zeros."""
_ROUNDS = 8
_BASE_36 = digits + ascii_uppercase
_SHORTEST_MAILBOX = 16
"""Letters. With 26^16 mailboxes, two of a billion addresses share one with a probability of 1e-5."""
WORD = re.compile(r"(?:[^\W\d_]|[\u0300-\u036f])+")
"""Letters, with their combining accents."""
_SYLLABLES = [consonant + vowel for consonant in "bcdfglmnprstvz" for vowel in "aeiou"]
_ACCENT = re.compile(r"[\u0300-\u036f]")
_SIGN = re.compile(r"[0-9A-Za-z]")
_PUNCTUATION = re.compile(r"[^0-9A-Za-z]")


def bare(written: str) -> str:
    """A number without its punctuation, in capitals."""
    return written if written.isdigit() else _PUNCTUATION.sub("", written).upper()


def normalised(kind: Kind, written: str) -> str:
    """What all spellings of a value share. For a phone, this is the number without country and area code.

    >>> normalised("CEP", "1310100"), normalised("phone", "+55 (19) 3234-5678")
    ('01310100', '32345678')
    """
    if kind == "e-mail":
        return _plain_address(written).lower()
    if kind == "name":
        return " ".join(
            _ACCENT.sub("", unicodedata.normalize("NFD", " ".join(WORD.findall(written)))).casefold().split()
        )
    number = bare(written)
    if kind == "plate":
        return number
    if kind == "phone":  # country and area code have two digits each
        return number[-9:] if len(number.lstrip("0")) % 2 else number[-8:]
    return number.zfill(WIDTHS[kind])


def spelled_like(kind: Kind, written: str, pseudonym: str) -> str:
    """A normalised pseudonym with the punctuation and the capitals of the original.

    >>> spelled_like("phone", "(11) 98765-4321", "912345678")
    '(11) 91234-5678'
    """
    if kind == "name":
        return pseudonym.upper() if written.isupper() else pseudonym if written.islower() else pseudonym.title()
    if kind == "e-mail":  # two spellings stay two, as a unique column needs
        (old, _, domain), new = _plain_address(written).rpartition("@"), pseudonym.rpartition("@")[0]
        return "".join(one.upper() if old[at : at + 1].isupper() else one for at, one in enumerate(new)) + f"@{domain}"
    number = bare(written)
    if len(number) < len(pseudonym):
        return pseudonym.lstrip("0")
    new = number[: -len(pseudonym)] + (pseudonym.lower() if written.islower() else pseudonym)
    if len(new) == len(written):
        return new
    signs = iter(new)
    return _SIGN.sub(lambda _: next(signs), written)


def _plain_address(written: str) -> str:
    """SQL doubles an apostrophe."""
    return unify_signs(written).replace("''", "'")


class Surrogates:
    """Pseudonyms of normalised values. They depend on nothing but the key and the value."""

    def __init__(self, key: bytes) -> None:
        self._keyed = hmac.new(key, digestmod="sha256")

    def of(self, kind: Kind, value: str) -> str:
        if kind == "e-mail":
            return self._address(value)
        if kind == "name":  # 70^9 names
            syllables = [_SYLLABLES[byte % len(_SYLLABLES)] for byte in self._digest(f"name {value}")[:9]]
            return f"{''.join(syllables[:4])} {''.join(syllables[4:])}"
        if kind == "plate":
            return self._plate(value)
        if kind == "phone":  # the first digit tells a mobile from a landline
            return value[0] + self._digits(f"phone {value[0]}", value[1:])
        if kind == "CEP":
            return self._number(kind, value)
        if kind == "CPF":  # 111.111.111-11 and its like are no CPF
            body = self._number(kind, value[:9], lambda number: len(set(number)) > 1)
            return body + check_digits(body, 11)
        # The branches of a company keep a common root.
        root = self._number(kind, value[:8]) if value[:8].isdigit() else self._root_with_letters(value[:8])
        return root + value[8:12] + check_digits(root + value[8:12], 9)

    def _number(self, name: str, value: str, fits: Callable[[str], bool] = bool) -> str:
        """Begins with a zero only if the original does: an integer that lost a digit would be found no more."""
        new, low = value, 10 ** (len(value) - 1)
        while True:
            if value[0] == "0":
                new = "0" + self._digits(name, new[1:])
            else:
                new = str(low + self._permuted(name, int(new) - low, 9 * low))
            if fits(new) == fits(value):
                return new

    def _digits(self, name: str, value: str) -> str:
        return str(self._permuted(name, int(value), 10 ** len(value))).zfill(len(value))

    def _root_with_letters(self, root: str) -> str:
        while True:
            number = self._permuted("CNPJ with letters", int(root, 36), 36**8)
            root = "".join(_BASE_36[number // 36**place % 36] for place in reversed(range(8)))
            if not root.isdigit():
                return root

    def _plate(self, plate: str) -> str:
        alphabets = [digits if sign.isdigit() else ascii_uppercase for sign in plate]
        number, size, new = 0, 1, ""
        for sign, alphabet in zip(plate, alphabets, strict=True):
            number, size = number + size * alphabet.index(sign), size * len(alphabet)
        number = self._permuted("plate", number, size)
        for alphabet in alphabets:
            number, place = divmod(number, len(alphabet))
            new += alphabet[place]
        return new

    def _address(self, address: str) -> str:
        mailbox, _, domain = address.rpartition("@")
        length = max(len(mailbox), _SHORTEST_MAILBOX)
        stream = b"".join(self._digest(f"e-mail {block} {address}") for block in range(-(-length // 32)))
        return "".join(ascii_lowercase[byte % 26] for byte in stream[:length]) + f"@{domain}"

    def _permuted(self, name: str, number: int, size: int) -> int:
        """A permutation of range(size)."""
        side = isqrt(size - 1) + 1
        while True:
            left, right = divmod(number, side)
            for step in range(_ROUNDS):
                left, right = right, (left + int.from_bytes(self._digest(f"{name} {size} {step} {right}"))) % side
            if (number := left * side + right) < size:
                return number

    def _digest(self, text: str) -> bytes:
        keyed = self._keyed.copy()
        keyed.update(text.encode())
        return keyed.digest()
