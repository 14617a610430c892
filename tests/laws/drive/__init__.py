"""Plays the steps of a history through the command line."""
