"""Questions in the terms of a semantic layer: entities, measures and dimensions."""
