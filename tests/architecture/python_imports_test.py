"""The Python client has layers, and no module imports itself through others, not even within a function or for a type annotation.

tests/e2e/django/test_imports.py also imports each module first, which needs Django.
"""

import ast
import graphlib
import unittest
from collections.abc import Iterator
from importlib.util import resolve_name
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CLIENT = ROOT / "client/python"
PACKAGE = "syzygy_client"
MODULES = {
    ".".join(path.relative_to(CLIENT).with_suffix("").parts).removesuffix(".__init__"): path
    for path in sorted(CLIENT.glob(f"{PACKAGE}/**/*.py"))
}
# The lowest layer is first.
LAYERS = (
    ("errors", "settings", "stages"),
    ("base",),
    ("daemon",),
    ("analysis",),
    ("database",),
    ("operations",),
    ("online",),
    ("judging",),
    ("applying",),
    ("authoring",),
    ("tenants",),
    ("management", "apps", "probes", "quorum", "serving", "workers"),
)
RANKS = {part: rank for rank, layer in enumerate(LAYERS) for part in layer}


def imports_of(path: Path) -> Iterator[str]:
    package = ".".join(path.parent.relative_to(CLIENT).parts)
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            source = resolve_name("." * node.level + (node.module or ""), package)
            yield from (name if (name := f"{source}.{alias.name}") in MODULES else source for alias in node.names)


def packages_of(module: str) -> set[str]:
    return {module[:at] for at, letter in enumerate(module) if letter == "."}


def part_of(module: str) -> str:
    return module.split(".")[1]


IMPORTS = {name: {one for one in imports_of(path) if one.partition(".")[0] == PACKAGE} for name, path in MODULES.items()}


class Imports(unittest.TestCase):
    def test_use_no_old_path(self):
        self.assertEqual([f"{name} imports {one}" for name, imported in IMPORTS.items() for one in imported - MODULES.keys()], [])

    def test_never_lead_to_a_higher_layer(self):
        self.assertEqual({part_of(name) for name in MODULES.keys() - {PACKAGE}}, RANKS.keys())
        upward = [
            f"{name} imports {one}"
            for name in MODULES.keys() - {PACKAGE}
            for one in IMPORTS[name] - {PACKAGE}
            if RANKS[part_of(one)] > RANKS[part_of(name)]
        ]
        self.assertEqual(upward, [])

    def test_have_no_cycle(self):
        """An import also runs the __init__.py of each package that it enters."""
        graph = {
            name: sorted(imported | (set().union(*map(packages_of, imported)) - packages_of(name) - {name}))
            for name, imported in IMPORTS.items()
        }
        self.assertLessEqual({f"{PACKAGE}.database", f"{PACKAGE}.database.fence"}, set(graph[f"{PACKAGE}.applying.executor"]))
        try:
            graphlib.TopologicalSorter(graph).prepare()
        except graphlib.CycleError as error:
            self.fail(" imports ".join(reversed(error.args[1])))

    def test_the_architecture_page_shows_these_layers(self):
        section = (ROOT / "docs/contributing/architecture.md").read_text().split("## The layers of the Django package")[1].split("\n## ")[0]
        cells = [line.split("|")[1] for line in section.splitlines() if line.startswith("| `")]
        self.assertEqual([tuple(cell.split("`")[1::2]) for cell in reversed(cells)], list(LAYERS))


if __name__ == "__main__":
    unittest.main()
