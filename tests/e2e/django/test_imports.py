"""Each module of the client can be the first that a program imports, and the public names import."""

import functools
import importlib
import importlib.util
import re
import sys
import unittest
from importlib.machinery import SourceFileLoader
from pathlib import Path
from unittest import mock

import django.conf

from .shop import CLIENT

PACKAGE = "syzygy_client"
HAS_TENANTS = importlib.util.find_spec("django_tenants") is not None


def setUpModule() -> None:
    sys.path.insert(0, CLIENT)
    if not django.conf.settings.configured:  # without the app, whose loading would hide an import cycle
        django.conf.settings.configure(
            INSTALLED_APPS=["django.contrib.contenttypes"],
            DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3"}},
            TENANT_MODEL="customers.Customer",
        )
        django.setup()


def is_importable(module: str) -> bool:
    return HAS_TENANTS or not module.startswith(f"{PACKAGE}.tenants.") or module.endswith((".errors", ".backend"))


def forget_client() -> None:
    for name in [name for name in sys.modules if name.partition(".")[0] == PACKAGE]:
        del sys.modules[name]


class ImportsTest(unittest.TestCase):
    def setUp(self) -> None:
        forget_client()

    def test_each_module_imports_first(self) -> None:
        paths = sorted(Path(CLIENT).glob(f"{PACKAGE}/**/*.py"))
        modules = [".".join(path.relative_to(CLIENT).with_suffix("").parts).removesuffix(".__init__") for path in paths]
        self.assertIn(f"{PACKAGE}.applying.executor", modules)
        with mock.patch.object(SourceFileLoader, "get_code", functools.cache(SourceFileLoader.get_code)):  # compiles each file once
            for module in filter(is_importable, modules):
                with self.subTest(module):
                    forget_client()
                    importlib.import_module(module)

    def test_the_public_names_import(self) -> None:
        section = Path(CLIENT, "README.md").read_text().split("## Public names")[1].split("\n## ")[0]
        rows = re.findall(r"^\| `([\w.]+)` \| (.*)", section, re.MULTILINE)
        self.assertIn("operations", dict(rows))
        for path, cell in rows:
            module = importlib.import_module(f"{PACKAGE}.{path}")
            self.assertEqual([name for name in re.findall(r"`(\w+)`", cell.split(", and ")[0]) if not hasattr(module, name)], [], path)


if __name__ == "__main__":
    unittest.main()
