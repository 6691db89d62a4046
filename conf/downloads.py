"""How messages name the command that downloads published data sets (curation/download)."""

import shlex
from pathlib import Path

GET_DATABASES = "`quorum data download` gets the databases of Spider and BIRD"


def advise_download(name: str, root: str | Path) -> str:
    """The end of a message about a data set that is not in the folder `root`.

    >>> advise_download("spider", "my data")
    "`quorum data download spider 'my data'` gets the data set"
    """
    return f"`quorum data download {name} {shlex.quote(str(root))}` gets the data set"
