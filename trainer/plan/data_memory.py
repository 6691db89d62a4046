"""Estimates the memory that the questions take in the driver, from their files and before they are read.

It only warns, because files differ too much for a refusal.
"""

from pathlib import Path

from conf.schema.data import DataConfig, JsonlData, MixData, list_files
from trainer.plan.layout import GIB

BYTES_PER_ROW = 2500
BYTES_PER_BYTE = 1.2
LIST_BYTES_PER_BYTE = 2.2
"""The text of a JSON list is in memory beside its rows."""
SHORTEST_ROW = 100
"""Bytes. A file whose rows cannot be counted is taken to have such rows."""
HEAD_ROWS = 256
HEAD_BYTES = 2**20
WORTH_SAYING = 0.1 * GIB


def estimate_data_bytes(data: DataConfig) -> float:
    """For the user's own files. The published data sets are small."""
    if isinstance(data, MixData):
        return sum(map(estimate_data_bytes, data.sources.values()))
    if not isinstance(data, JsonlData):
        return 0.0
    files = {file for names in (data.train, data.heldout, data.sft, data.grown) for file in list_files(names)}
    return sum(map(_estimate_file, files))


def _estimate_file(file: Path) -> float:
    try:
        size = file.stat().st_size if file.is_file() else 0  # a pipe can be read only once
        if not size:
            return 0.0
        with file.open("rb") as opened:
            head = opened.read(HEAD_BYTES)
    except OSError:  # its reader reports that
        return 0.0
    if file.suffix.lower() == ".parquet":
        return _estimate_parquet(file)
    is_list = head.lstrip().startswith(b"[")
    rows = head.count(b"}" if is_list else b"\n")
    row_bytes = max(SHORTEST_ROW, len(head) / rows) if rows and b"\0" not in head else SHORTEST_ROW
    text_bytes = size * (LIST_BYTES_PER_BYTE if is_list else BYTES_PER_BYTE)
    return text_bytes + BYTES_PER_ROW * size / row_bytes


def _estimate_parquet(file: Path) -> float:
    """Its size says little, because it is compressed."""
    from pyarrow import ArrowException  # slow to import
    from pyarrow.parquet import ParquetFile

    try:
        with file.open("rb") as opened:
            parquet = ParquetFile(opened, buffer_size=HEAD_BYTES, pre_buffer=False)
            head = next(parquet.iter_batches(HEAD_ROWS, use_threads=False), None)
    except (ArrowException, OSError, UnicodeDecodeError):  # its reader reports that
        return 0.0
    if not head:
        return 0.0
    return float(parquet.metadata.num_rows * (BYTES_PER_ROW + BYTES_PER_BYTE * head.nbytes / len(head)))


def describe_data(data: DataConfig) -> str | None:
    """A line of the plan; None for few questions."""
    needed = estimate_data_bytes(data)
    return f"the questions add about {needed / GIB:.1f} GiB to the driver" if needed >= WORTH_SAYING else None


def describe_shortage(data: DataConfig, *, host_bytes: float, others_bytes: float = 0.0) -> str | None:
    """A warning if a machine has no room for the questions beside `others_bytes`."""
    needed = estimate_data_bytes(data)
    if needed < WORTH_SAYING or needed + others_bytes <= host_bytes:
        return None
    beside = f" beside {others_bytes / GIB:.1f} GiB for the run's processes" if others_bytes else ""
    return (
        f"the questions need about {needed / GIB:.1f} GiB of memory{beside}, and the machine has "
        f"{host_bytes / GIB:.1f} GiB: use a part of the file, or a larger machine"
    )
