"""The ten laws, one in each module. A check is a pure function that yields violations."""
