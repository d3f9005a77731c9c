"""`for_release.py DIR` copies this package there as a release builds it: depending on the `syzygy` program wherever that has a native wheel,
and elsewhere with the extra `cli`, which gets the portable wheel.

A checkout cannot say so: pip would refuse it wherever the wheel of that very version is not published.
"""

import re
import shutil
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
HAS_A_WHEEL = "sys_platform == 'linux' and (platform_machine == 'x86_64' or platform_machine == 'aarch64')"


def main(directory: Path) -> None:
    (version,) = re.findall(r'__version__ = "(.*)"', (HERE / "syzygy_client" / "__init__.py").read_text("utf-8"))
    before, after = (HERE / "pyproject.toml").read_text("utf-8").split("\ndependencies = []\n")
    after, extras = re.subn(r"(?m)^cli = \[\].*$", f'cli = ["syzygy-cli>={version}"]', after)
    assert extras == 1, "pyproject.toml has no empty extra named cli"
    shutil.copytree(HERE, directory, ignore=shutil.ignore_patterns("__pycache__", ".*"))
    (directory / "pyproject.toml").write_text(f'{before}\ndependencies = ["syzygy-cli>={version}; {HAS_A_WHEEL}"]\n{after}', "utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]))
