"""Where the checkout is, for tests at any depth of folders."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
