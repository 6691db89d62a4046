"""Says during a run that it learns the wrong thing (records/notices.py). It never ends the run."""

import logging
from collections.abc import Iterable

from conf.events import report
from conf.options import flat
from conf.schema.root import TrainConfig
from records.events import EVENTS
from records.files import RecordsDamaged, read_rows
from records.metrics import Row
from records.notices import Detector, Notice
from records.run_folder import RunFolder

logger = logging.getLogger(__name__)


class NoticeWatch:
    """Reports each kind of notice once in a run, also if the run goes back to a checkpoint before it."""

    def __init__(self, config: TrainConfig, folder: RunFolder) -> None:
        """Reads the rows that the folder has, which must be rewound. Raises RecordsDamaged."""
        self._detector = Detector(dict(flat(config.model_dump(mode="json"))))
        self._told: set[str] = set()
        try:
            self._told.update(event["kind"] for event in read_rows(folder.path / EVENTS))
        except RecordsDamaged as error:  # training needs no earlier event
            logger.warning(f"a notice may be told a second time: {error}")
        self._tell(self._detector.replay(folder.metrics()))

    def add(self, row: Row) -> None:
        self._detector.add(row)

    def close_step(self) -> None:
        """Call it after the last row of each step."""
        self._tell(self._detector.look())

    def _tell(self, notices: Iterable[Notice]) -> None:
        for notice in notices:
            if notice.kind not in self._told:
                report(notice.kind, f"step {notice.step}", f"step {notice.step}: {notice.why}")
