"""The base class of the tests that run a generated project in this process. It configures Django, so a process can run only one such class."""

import gc
import sys
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

import django
from django import conf, db

from ...support.postgres import Postgres
from ...support.processes import ScratchDirectory
from ..shop import CLIENT
from . import package
from .design import APPS


class ProjectCase(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        scratch = ScratchDirectory("releases")
        cls.addClassCleanup(scratch.close)
        cls.directory = Path(scratch.path)
        installed = package.directory_in(cls.directory)
        for app in [installed, *(cls.directory / app for app in APPS)]:
            (app / "migrations").mkdir(parents=True)
            for name in ("__init__.py", "models.py", "migrations/__init__.py"):
                (app / name).touch()
        sys.path[:0] = [CLIENT, scratch.path, str(installed.parent)]
        sys.dont_write_bytecode = True
        conf.settings.configure(
            INSTALLED_APPS=["syzygy_client", "django.contrib.postgres", *APPS, package.APP],
            DATABASES={"default": {"ENGINE": "django.db.backends.postgresql"}},
            DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
            SYZYGY_STAGES=True,
            USE_TZ=True,
        )
        django.setup()
        from syzygy_client.online.engine import Engine

        # A long run would spend a twelfth of its time asking for the program's version and collecting garbage.
        cls.enterClassContext(mock.patch.object(Engine, "is_available", return_value=Engine().is_available()))
        gc.freeze()
        gc.set_threshold(50_000)

    def use(self, **database: Any) -> None:
        db.connections.settings["default"].update(database)
        db.connections["default"] = db.connections.create_connection("default")
        self.addCleanup(db.connections["default"].close)

    def use_postgresql(self) -> None:
        postgres = Postgres()
        self.addCleanup(postgres.close)
        with postgres.connect("postgres") as setup:
            setup.execute("CREATE SCHEMA extensions; CREATE EXTENSION hstore SCHEMA extensions")
            setup.execute("ALTER DATABASE postgres SET search_path = public, extensions")
        self.use(ENGINE="django.db.backends.postgresql", NAME="postgres", USER="postgres", HOST="127.0.0.1", PORT=postgres.port)
