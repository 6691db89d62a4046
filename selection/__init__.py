"""Chooses the answer among several candidates. `selection.voters.VOTERS` lists the voters; they are pure functions of
executed candidates.
"""

from conf.moved_modules import install

install()
