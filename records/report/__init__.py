"""The report of a run: a self-contained page, its learning curve, and a picture of its main charts."""

from records.report.run_page import write_curve, write_picture, write_report

__all__ = ["write_curve", "write_picture", "write_report"]
