# Only for quorum bench dialog: the SQLite tasks of BIRD-Interact, with data.root=DIR.
type: interact
root: ???
