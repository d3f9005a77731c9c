"""syntax.py BUILD_DIRECTORY JOBS: compiles the C++ client as a consumer's project does, with g++ and one file at a time.

Unity builds and precompiled headers hide a missing include. This only checks the syntax, through ccache; `./dev check package` also links.
"""

import json
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

GENERATED_HEADERS = "cmake_object_order_depends_target_syzygy_proto"  # CMake's name for what precedes a target's objects


def compiles(entry: dict[str, str]) -> bool:
    command = ["ccache", *shlex.split(entry["command"]), "-fsyntax-only"]
    done = subprocess.run(command, cwd=entry["directory"], capture_output=True, text=True)
    sys.stderr.write(done.stderr)
    return done.returncode == 0


def main(build: Path, jobs: int) -> int:
    settings = ["-DCMAKE_CXX_COMPILER=g++", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", "--log-level=WARNING"]
    subprocess.run(["cmake", "-S", str(Path(__file__).parent), "-B", str(build), "-G", "Ninja", *settings], check=True)
    subprocess.run(["cmake", "--build", str(build), "--target", GENERATED_HEADERS], check=True)
    entries = [entry for entry in json.loads((build / "compile_commands.json").read_text()) if not entry["file"].endswith(".pb.cc")]
    with ThreadPoolExecutor(jobs) as pool:
        failed = [entry["file"] for entry, passed in zip(entries, pool.map(compiles, entries), strict=True) if not passed]
    print(f"{len(entries) - len(failed)} of {len(entries)} files compile with g++", *(f"failed: {name}" for name in failed), sep="\n")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), int(sys.argv[2])))
