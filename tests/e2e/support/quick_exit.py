"""Ends a forked interpreter without freeing its modules, which would copy every page that it shares with its parent."""

import atexit
import os
import sys
import threading
from collections.abc import Callable
from typing import NoReturn


def run_and_exit(main: Callable[[], object]) -> NoReturn:
    """Like the interpreter, it waits for threads and runs the exit handlers. It leaves an exception or a message to the interpreter."""
    code = 0
    try:
        main()
    except SystemExit as request:
        if not isinstance(request.code, int | None):
            raise
        code = request.code or 0
    threading._shutdown()
    atexit._run_exitfuncs()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(code)
