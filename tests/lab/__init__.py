"""Starts namespaces and servers for all scripts: see README.md."""
