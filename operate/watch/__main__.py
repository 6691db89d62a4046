"""quorum watch: shows the progress of a run, in the terminal or as a local web page.

Examples:
  quorum watch runs/quickstart
  quorum watch runs/quickstart --web
  quorum watch http://HEAD:8266/runs/mine
"""

import sys

from rich.console import Console

from conf.arguments import parser
from conf.terminal import tell_errors
from operate.watch.live import LiveRun
from operate.watch.terminal import follow
from operate.watch.web import WatchServer
from records.bucket.following import following


@tell_errors
def main() -> int:
    arguments = parser("operate.watch").parse_args()
    with following(arguments.run) as run:
        if arguments.web:
            with WatchServer(run, host=arguments.host, port=arguments.port) as server:
                sys.stdout.write(f"{server.url}  (Ctrl-C ends it)\n")
                sys.stdout.flush()
                server.serve_forever()
        else:
            follow(LiveRun(run), Console())
    return 0


if __name__ == "__main__":
    sys.exit(main())
