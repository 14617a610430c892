"""Second commits on real LXD and Incus."""
