"""Reads the hosts and the cluster, and changes neither."""
