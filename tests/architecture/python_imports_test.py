"""No module of the Python client imports itself through others, not even within a function or for a type annotation."""

import ast
import graphlib
import unittest
from collections.abc import Iterator
from importlib.util import resolve_name
from pathlib import Path

CLIENT = Path(__file__).resolve().parents[2] / "client/python"
MODULES = {
    ".".join(path.relative_to(CLIENT).with_suffix("").parts).removesuffix(".__init__"): path
    for path in sorted(CLIENT.glob("syzygy_client/**/*.py"))
}


def imports_of(path: Path) -> Iterator[str]:
    package = ".".join(path.parent.relative_to(CLIENT).parts)
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            source = resolve_name("." * node.level + (node.module or ""), package)
            yield from (name if (name := f"{source}.{alias.name}") in MODULES else source for alias in node.names)


class Imports(unittest.TestCase):
    def test_have_no_cycle(self):
        graph = {name: sorted(MODULES.keys() & imports_of(path)) for name, path in MODULES.items()}
        self.assertIn("syzygy_client.fence", graph["syzygy_client.executor"])
        try:
            graphlib.TopologicalSorter(graph).prepare()
        except graphlib.CycleError as error:
            self.fail(" imports ".join(reversed(error.args[1])))


if __name__ == "__main__":
    unittest.main()
