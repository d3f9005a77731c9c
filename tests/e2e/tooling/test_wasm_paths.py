"""Both hosts of the WebAssembly build convert the paths of tests/wasm/paths.json as it says. Needs no module and no wasmtime."""

import json
import posixpath
import subprocess
import sys
import unicodedata
import unittest
from collections.abc import Callable
from pathlib import Path

from client.wasm.python.syzygy_cli import paths

HERE = Path(__file__).parents[2] / "wasm"
EXAMPLES = json.loads((HERE / "paths.json").read_text("utf-8"))
STORED = EXAMPLES.pop("stored")


def on_disk(fold: Callable[[str], str]) -> Callable[[str], str]:
    """as_stored() on a file system that holds STORED, and takes two paths for the same if `fold` does."""
    entries = ["/".join(path.split("/")[: count + 1]) for path in STORED for count in range(path.count("/") + 1)]

    def same(one: str, other: str) -> bool:
        return fold(posixpath.normpath(one)) == fold(posixpath.normpath(other))

    def names_in(directory: str) -> list[str]:
        return [posixpath.basename(entry) for entry in entries if same(posixpath.dirname(entry), directory)]

    return lambda path: paths.as_stored(path, lambda one: any(same(one, entry) for entry in entries), names_in)


class PathsTest(unittest.TestCase):
    maxDiff = None

    def test_the_python_host(self) -> None:
        functions = {
            "from_windows": paths.from_windows,
            "absolute_from_windows": paths.absolute_from_windows,
            "to_windows": paths.to_windows,
            "as_stored_where_case_is_ignored": on_disk(lambda path: unicodedata.normalize("NFC", path).lower()),
            "as_stored_where_case_matters": on_disk(str),
        }
        self.assertEqual({name: [[given, functions[name](given)] for given, _ in pairs] for name, pairs in EXAMPLES.items()}, EXAMPLES)

    def test_the_node_host(self) -> None:
        node = Path(sys.executable).with_name("node")
        self.assertEqual(json.loads(subprocess.run([node, HERE / "paths.mjs"], stdout=subprocess.PIPE, check=True).stdout), EXAMPLES)
