"""No documented command or dependency asks a public index for one of Syzygy's packages: anyone could register an unpublished name there.

Run by ctest (unpublished_names). When a package is published, remove its name from UNPUBLISHED.
"""

import re
import tomllib
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
UNPUBLISHED = {"syzygy", "syzygyd", "syzygy-cli", "syzygy-client"}
DOCUMENTS = ("*.md", "Dockerfile", "docs/**/*.md", "packaging/*.md", "client/**/*.md", "client/python/syzygy_client/**/*.py", "deploy/**/*")
INSTALL = re.compile(
    r"\b(?:(?:pip3?|pipx|uv|uv tool|poetry|apt|apt-get|brew|conda)(?: -\S+)* (?:install|add|run)|uvx|docker pull) ([^`#|;&\n]*)"
)


def name_of(requirement: str) -> str:
    """The normalised name in a requirement such as "Syzygy_CLI[extra]>=1". A path or URL has none."""
    match = re.fullmatch(r"([\w-]+)(?:[\[<>=!~:;,. ][^/]*)?", requirement.strip("'\""))
    return match[1].lower().replace("_", "-") if match else ""


def requested_from_an_index(text: str) -> set[str]:
    commands = [command for command in INSTALL.findall(text.replace("\\\n", " ")) if "--no-index" not in command]
    return {name_of(word) for command in commands for word in command.split()} & UNPUBLISHED


class UnpublishedNamesTest(unittest.TestCase):
    def test_the_documentation(self) -> None:
        paths = [path for pattern in DOCUMENTS for path in ROOT.glob(pattern) if path.is_file()]
        self.assertIn(ROOT / "docs/install.md", paths)
        for path in paths:
            self.assertEqual(requested_from_an_index(path.read_text(errors="replace")), set(), path)

    def test_the_dependencies_of_the_django_client(self) -> None:
        project = tomllib.loads((ROOT / "client/python/pyproject.toml").read_text())["project"]
        for requirements in (project["dependencies"], *project["optional-dependencies"].values()):
            self.assertEqual({name_of(requirement) for requirement in requirements} & UNPUBLISHED, set())

    def test_names_are_told_from_files(self) -> None:
        for command in ("pip install -U 'Syzygy_Client[lint]>=0.2'", "`apt-get -y install git \\\n syzygyd`", "docker pull syzygy:0.2.0"):
            self.assertTrue(requested_from_an_index(command), command)
        for command in (
            "pip install syzygy_cli-*.whl django-syzygy",
            "apt install ./syzygy_0.2.0_amd64.deb",
            "pip install --no-index --find-links dist syzygy-cli",
        ):
            self.assertFalse(requested_from_an_index(command), command)


if __name__ == "__main__":
    unittest.main()
