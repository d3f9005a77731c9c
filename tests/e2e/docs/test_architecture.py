"""Every path, type and function that docs/contributing/architecture.md names exists."""

import re
import unittest

from ..support.manual import ROOT, page

TEXT = re.sub(r"(?ms)^```.*?^```$", "", page("docs/contributing/architecture.md"))
PATH = r"(?:src|client|daemon|proto|tests|deploy|packaging)(?:/[\w.]+)*"


def passages():
    """Each paragraph, list item and table row."""
    return re.split(r"\n\n|\n(?=\d+\. |- |\|)", TEXT)


def code_below(paths):
    files = [file for path in paths for file in (ROOT / path, *(ROOT / path).rglob("*")) if file.suffix in (".h", ".cpp", ".py")]
    return re.sub(r"//.*", "", "".join(file.read_text() for file in files))


def is_defined(name, code):
    """A name with parentheses is a function, and any other a type."""
    if not name.endswith("()"):
        return re.search(rf"\b(class|struct) {name}\b[^;]*\{{", code)
    *owner, function = name.removesuffix("()").split("::")
    if owner:
        inside_class = rf"\b(class|struct) {owner[0]}\b[^;]*\{{\n(( .*|)\n)*?  \S.*\b{function}\("
        return re.search(rf"\b{owner[0]}::{function}\(|{inside_class}", code)
    return re.search(rf"(?m)^\w.*[ *&]{function}\(", code)


class Architecture(unittest.TestCase):
    def test_every_path_exists(self):
        paths = re.findall(rf"`({PATH})`", TEXT)
        self.assertGreater(len(paths), 20)
        self.assertEqual([path for path in paths if not (ROOT / path).exists()], [])

    def test_every_name_is_defined_below_a_path_beside_it(self):
        names, missing = [], []
        for passage in passages():
            found = re.findall(r"`([\w:]+\(\)|[A-Z][a-z]\w*)`", passage)
            code = code_below(re.findall(rf"`({PATH})`", passage)) if found else ""
            names += found
            missing += [name for name in found if not is_defined(name, code)]
        self.assertGreater(len(names), 20)
        self.assertEqual(missing, [])


if __name__ == "__main__":
    unittest.main()
