"""The command ``syzygy`` of the pure wheel."""

import os
import signal
import sys

from .host import run

_EXIT_CRASHED = 134  # as after SIGABRT


def main() -> int:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # KeyboardInterrupt would wait for the module to finish
    if os.name == "nt":  # which would otherwise prefer a git.exe in the repository to the one on PATH
        os.environ["NODEFAULTCURRENTDIRECTORYINEXEPATH"] = "1"
    try:
        return run(sys.argv[1:])
    except Exception as error:  # a traceback would exit with 1, which means that a check has findings
        cause = (str(error).strip() or repr(error)).splitlines()[-1].strip()  # after the backtrace of a trap
        print(f"syzygy: internal error ({cause}). Please report this message and the command as a bug.", file=sys.stderr)
        return _EXIT_CRASHED


if __name__ == "__main__":
    sys.exit(main())
