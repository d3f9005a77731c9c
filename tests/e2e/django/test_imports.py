"""Each module of the client can be the first that a program imports, and every path and name of 0.6.0 still imports."""

import functools
import importlib
import importlib.util
import re
import sys
import unittest
import warnings
from importlib.machinery import SourceFileLoader
from pathlib import Path
from unittest import mock

import django.conf

from .shop import CLIENT

PACKAGE = "syzygy_client"
HAS_TENANTS = importlib.util.find_spec("django_tenants") is not None
RELEASED = [line.split() for line in Path(__file__).with_name("names_0.6.0.txt").read_text().splitlines() if not line.startswith("#")]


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
    sys.meta_path[:] = [finder for finder in sys.meta_path if not type(finder).__module__.startswith(PACKAGE)]


class ImportsTest(unittest.TestCase):
    def setUp(self) -> None:
        forget_client()
        self.enterContext(warnings.catch_warnings())
        warnings.filterwarnings("error", PACKAGE, DeprecationWarning)

    def test_each_module_imports_first(self) -> None:
        paths = sorted(Path(CLIENT).glob(f"{PACKAGE}/**/*.py"))
        modules = [".".join(path.relative_to(CLIENT).with_suffix("").parts).removesuffix(".__init__") for path in paths]
        self.assertIn(f"{PACKAGE}.applying.executor", modules)
        with mock.patch.object(SourceFileLoader, "get_code", functools.cache(SourceFileLoader.get_code)):  # compiles each file once
            for module in filter(is_importable, modules):
                with self.subTest(module):
                    forget_client()
                    importlib.import_module(module)

    def test_every_name_of_the_release_imports(self) -> None:
        warnings.filterwarnings("ignore", PACKAGE, DeprecationWarning)
        self.assertGreater(len(RELEASED), 180)
        for path, *names in RELEASED:
            if is_importable(path):
                with self.subTest(path):
                    module = importlib.import_module(path)
                    self.assertEqual([name for name in names if not callable(getattr(module, name, None))], [])
        files = [
            (module.__file__, id(module))
            for name, module in sys.modules.items()
            if name.startswith(PACKAGE) and getattr(module, "__file__", None)  # a leftover __pycache__ makes a package without one
        ]
        self.assertEqual(len(set(files)), len(dict(files)), "a file was loaded twice")

    def test_the_constants_that_the_package_no_longer_uses_import(self) -> None:
        warnings.filterwarnings("ignore", PACKAGE, DeprecationWarning)
        from syzygy_client.lock_wait import BRIEF_SHARE
        from syzygy_client.stages.temporary_defaults import MISSED_ROWS
        from syzygy_client.step_guard import BEATS_PER_LEASE

        self.assertEqual((BRIEF_SHARE, BEATS_PER_LEASE), (0.1, 4))
        self.assertIn("A pre-deploy fill misses", MISSED_ROWS)

    def test_an_old_path_warns_its_importer_and_is_the_new_module(self) -> None:
        with self.assertWarnsRegex(
            DeprecationWarning, r"stages\.config is internal, and has moved to \S+\.analysis\.stage\.config"
        ) as caught:
            from syzygy_client.stages import config as old
        from syzygy_client.analysis.stage import config as new

        self.assertEqual(caught.filename, __file__)
        self.assertIs(old, new)
        self.assertEqual(new.__spec__.name, f"{PACKAGE}.analysis.stage.config")

    def test_a_path_that_never_existed_is_not_found(self) -> None:
        for path in ("nothing", "stages.nothing", "lint.nothing"):
            with self.subTest(path), self.assertRaises(ModuleNotFoundError):
                importlib.import_module(f"{PACKAGE}.{path}")

    def test_the_public_names_import_without_a_warning(self) -> None:
        section = Path(CLIENT, "README.md").read_text().split("## Public names")[1].split("\n## ")[0]
        rows = re.findall(r"^\| `([\w.]+)` \| (.*)", section, re.MULTILINE)
        self.assertIn("operations", dict(rows))
        for path, cell in rows:
            module = importlib.import_module(f"{PACKAGE}.{path}")
            self.assertEqual([name for name in re.findall(r"`(\w+)`", cell.split(", and ")[0]) if not hasattr(module, name)], [], path)


if __name__ == "__main__":
    unittest.main()
