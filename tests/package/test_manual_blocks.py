"""Every block of the manual that a slow test reads with code_block() exists, and is the only one that matches. Run by ctest (manual_blocks)."""

import ast
import unittest
from pathlib import Path

from tests.package.readme import code_block
from tests.package.system import ROOT


def calls():
    for path in Path(ROOT, "tests").rglob("*.py"):
        if path.name != Path(__file__).name and "code_block(" in (source := path.read_text()):
            for node in ast.walk(ast.parse(source)):
                if isinstance(node, ast.Call) and ast.unparse(node.func) == "code_block":
                    yield path, node


class ManualBlocksTest(unittest.TestCase):
    def test_each_call_finds_one_block(self) -> None:
        found = list(calls())
        self.assertGreater(len(found), 10)
        for path, call in found:
            with self.subTest(f"{path.name}: {ast.unparse(call)}"):
                self.assertTrue(
                    all(isinstance(argument, ast.Constant) for argument in call.args), "pass literals, which this test can read"
                )
                self.assertTrue(code_block(*map(ast.literal_eval, call.args)))


if __name__ == "__main__":
    unittest.main()
