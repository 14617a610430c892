"""The nine laws, one in each module. A check is a pure function that yields violations."""
