"""Turns a seed into a history. Nothing here talks to a daemon."""
