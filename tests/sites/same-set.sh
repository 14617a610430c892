#!/bin/sh
# same-set.sh SEED [COUNT]: runs same_set.py. PROGRAM names the program.
PYTHONPATH=$(cd "$(dirname "$0")/.." && pwd) exec python3 -P -m sites.same_set "$@"
