"""Draws sites and histories, plays them on real daemons, and checks that what Seedbed says is what happens."""
