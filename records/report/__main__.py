"""quorum report: updates a run's report.html and curve.svg, also during the run.

Examples:
  quorum report runs/quickstart
  quorum report runs/quickstart --picture quickstart.svg
"""

import sys

from conf.arguments import parser
from conf.terminal import tell_errors
from records.report import write_curve, write_picture, write_report


@tell_errors
def main() -> int:
    arguments = parser("records.report").parse_args()
    path = write_report(arguments.run)
    write_curve(arguments.run)
    if arguments.picture is not None:
        write_picture(arguments.run, arguments.picture)
    sys.stdout.write(f"{path}\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
