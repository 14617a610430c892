"""gate.py FILE…: stops the first process that opens one of these files, for up to 45 s, until this program is ended.

It creates the file `armed` once that holds, and `reached` when a process waits.
"""

import fcntl
import os
import signal
import sys
from pathlib import Path

signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
for path in sys.argv[1:]:
    fcntl.fcntl(os.open(path, os.O_RDONLY), fcntl.F_SETLEASE, fcntl.F_WRLCK)
Path("armed").touch()
signal.sigwait([signal.SIGIO])
Path("reached").touch()
signal.pause()
