"""The published data sets: their addresses, their licences, and what their archives hold."""

from dataclasses import dataclass, replace


@dataclass(frozen=True, kw_only=True, slots=True)
class Part:
    """One archive of a data set."""

    archive: str
    url: str
    questions: str
    """The file by which the archive is recognised."""
    databases: str
    """The folder of the databases. It may come as a ZIP file of that name."""
    disk_gb: float
    """Room for the archive, one inside it, and what they unpack to, 10^9 bytes."""
    below: str = ""
    """Where the loaders expect both, relative to data.root."""
    suffix: str = ".sqlite"
    """The ending of the files in the folders below `databases`."""
    companions: tuple[str, ...] = ("*.json", "*.sql")
    """Patterns of the files that are copied from an unpacked archive, beside its databases."""


@dataclass(frozen=True, kw_only=True, slots=True)
class DataSet:
    credit: str
    page: str
    benchmark: str
    """Its verb below `quorum bench`."""
    parts: tuple[Part, ...]
    licence: str = "CC BY-SA 4.0, https://creativecommons.org/licenses/by-sa/4.0/"


_SPIDER = Part(
    archive="spider_data.zip",
    # Without confirm=t, Google Drive sends a page that says that it has not scanned so large a file.
    url="https://drive.usercontent.google.com/download?id=1403EGqzIDoHMdQF4c9Bkyl7dZLZ5Wt6J&export=download&confirm=t",
    questions="train_spider.json",
    databases="database",
    disk_gb=2,
)
_BIRD_DEV = Part(
    archive="dev.zip",
    url="https://bird-bench.oss-cn-beijing.aliyuncs.com/dev.zip",
    questions="dev.json",
    databases="dev_databases",
    disk_gb=2,
)
_BIRD_TRAIN = Part(
    archive="train.zip",
    url="https://bird-bench.oss-cn-beijing.aliyuncs.com/train.zip",
    questions="train.json",
    databases="train_databases",
    disk_gb=51,
    below="train",
)
_BIRD = DataSet(
    credit="BIRD, by Li et al. (NeurIPS 2023)",
    page="https://bird-bench.github.io",
    benchmark="bird",
    parts=(_BIRD_DEV, _BIRD_TRAIN),
)
_WTQ = Part(
    archive="WikiTableQuestions-1.0.2-compact.zip",
    url="https://github.com/ppasupat/WikiTableQuestions/releases/download/v1.0.2/WikiTableQuestions-1.0.2-compact.zip",
    questions="data/training.tsv",
    databases="csv",
    disk_gb=1,
    suffix=".tsv",
    companions=("data/*.tsv", "tagged/data/*.tagged", "LICENSE"),
)
DATA_SETS = {
    "spider": DataSet(
        credit="Spider 1.0, by Yu et al. (EMNLP 2018)",
        page="https://yale-lily.github.io/spider",
        benchmark="spider",
        parts=(_SPIDER,),
    ),
    "bird": _BIRD,
    "bird-dev": replace(_BIRD, parts=(_BIRD_DEV,)),
    "wtq": DataSet(
        credit="WikiTableQuestions 1.0.2, by Pasupat and Liang (ACL 2015)",
        page="https://github.com/ppasupat/WikiTableQuestions",
        benchmark="wtq",
        parts=(_WTQ,),
    ),
}
