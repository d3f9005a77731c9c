"""Runs the clang static analyzer on each unity file of a build tree: ``analyzer.py BUILD``."""

import os
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tidy import ROOT, Unit, product_units, sources_of

# By default the analyzer spends most of each function's budget inside the standard library, and a run takes hours.
SETTINGS = "c++-stdlib-inlining=false,max-nodes=75000"
# With those settings, unix.Stream does not see that a unique_ptr closes its file.
DISABLED = ("optin.core.EnumCastOutOfRange", "optin.performance.Padding", "unix.Stream")
CHECKS = ",".join(["-*", "clang-analyzer-*", *(f"-clang-analyzer-{name}" for name in DISABLED)])
SKIPPED = {ROOT / "src/coordinator/notify/post.cpp"}  # the analyzer cannot follow Asio's coroutines


def passes(unit: Unit) -> bool:
    command = shlex.split(unit["command"])
    flags = [*command[1 : command.index("-o")], "-Xclang", "-analyzer-config", "-Xclang", SETTINGS]
    # The analyzer follows paths in included source files only if the name of the including file contains "UnifiedSource".
    with tempfile.NamedTemporaryFile("w", prefix="UnifiedSource", suffix=".cpp") as unified:
        unified.writelines(f'#include "{source}"\n' for source in sources_of(unit) if source not in SKIPPED)
        unified.flush()
        options = ["--quiet", "--warnings-as-errors=*", f"--config-file={ROOT}/.clang-tidy", f"--checks={CHECKS}"]
        result = subprocess.run(["clang-tidy-19", *options, unified.name, "--", *flags], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        print(result.stdout or result.stderr, flush=True)
    return result.returncode == 0


if __name__ == "__main__":
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(passes, product_units(Path(sys.argv[1]).resolve())))
    sys.exit(0 if all(results) else 1)
