"""operate/export/verdicts.py takes this name from here."""

from operate.ask.journal import EXPORTED as EXPORTED
