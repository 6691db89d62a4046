"""quorum export: writes a trained policy as a Hugging Face folder with a model card.

Examples:
  quorum export runs/quickstart --to my-model
  quorum export runs/quickstart --to my-model --checkpoint last
  quorum export runs/with_lora --to my-adapter --adapter
  quorum export runs/shop --to my-model --gguf q8_0 --push-to-hub me/my-model
"""

import sys

from conf.arguments import parser
from conf.events import Lines, listening
from conf.terminal import say, tell_errors
from operate.export.folder import export
from operate.export.hub import check_push, push_folder
from records.trained_run import trained_run


@tell_errors
def main() -> int:
    arguments = parser("operate.export").parse_args()
    if arguments.push_to_hub is not None:
        check_push(arguments.push_to_hub)
    chosen = trained_run(arguments.run, arguments.checkpoint)
    with listening(Lines(say)):  # merging adapters takes a while
        folder = export(chosen, arguments.to, gguf=arguments.gguf, adapter=arguments.adapter)
    sys.stdout.write(f"{folder}: the {'adapters' if arguments.adapter else 'policy'} of step {chosen.step}\n")
    if arguments.push_to_hub is not None:
        message = f"Add the policy of step {chosen.step}"
        sys.stdout.write(f"{push_folder(folder, arguments.push_to_hub, message=message)}\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
