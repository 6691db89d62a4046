"""How long a run takes until its first step, beside another checkout, and where that time goes."""
