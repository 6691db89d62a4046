"""What two sequences of tokens have in common."""


def common_length(first: tuple[int, ...], second: tuple[int, ...]) -> int:
    """Number of tokens with which both begin. It compares slices, because Python is slow token by token.

    >>> common_length((1, 2, 3), (1, 2, 4, 5)), common_length((1,), (1, 2)), common_length((), (1,))
    (2, 1, 0)
    """
    low, high = 0, min(len(first), len(second))
    while low < high:
        middle = (low + high + 1) // 2
        low, high = (middle, high) if first[low:middle] == second[low:middle] else (low, middle - 1)
    return low
