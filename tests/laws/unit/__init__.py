"""Tests of the generator itself. They start no daemon."""
