"""One release of a project that uses a package, or of Healthchecks."""

import os
import subprocess
import sys
from pathlib import Path

from ...corpus.projects import Project, read_files
from ..django.shop import CLIENT
from ..support import tools
from .upgrades import Upgrade

SETTINGS = """
import os
SECRET_KEY = "not a secret: this project serves nothing"
ALLOWED_HOSTS, ROOT_URLCONF, STATIC_URL, SITE_ID, USE_TZ, LOGGING = ["testserver", "localhost"], "urls", "/static/", 1, True, {}
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
INSTALLED_APPS = [
    *os.environ["CLIENT_APP"].split(), *(f"django.contrib.{name}" for name in ("admin", "auth", "contenttypes", "sessions", "messages")), *APPS
]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]
PROCESSORS = ["django.template.context_processors.request", "django.contrib.auth.context_processors.auth"]
PROCESSORS += ["django.contrib.messages.context_processors.messages", "django.template.context_processors.i18n"]
OPTIONS = {"context_processors": PROCESSORS, "loaders": ["django.template.loaders.app_directories.Loader"]}
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "OPTIONS": OPTIONS}]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "USER": "postgres", "NAME": os.environ["PGDATABASE"]}}
SYZYGY_STAGES = True
"""
URLS = """
from django.contrib import admin
from django.urls import path
urlpatterns = [path("admin/", admin.site.urls)]
"""
# Each turn deletes the user whom the previous turn has created for that purpose, so each release deletes what the other has written.
SERVE = """
import uuid
import django
django.setup()
from django.apps import apps
from django.contrib.auth.models import User
for model in apps.get_models():
    for row in model._base_manager.all():
        row.save_base(raw=True)
User.objects.filter(username__startswith="leaving").delete()
for prefix in ("staying", "leaving"):
    name = prefix + uuid.uuid4().hex[:8]
    user = User.objects.create_user(name, password="secret", is_staff=True)
    exec(USE, {"name": name, "user": user})
"""


class Release:
    def __init__(self, upgrade: Upgrade, age: str, directory: Path, environment: dict[str, str]) -> None:
        """`age` is "old" or "new"."""
        self._upgrade, self.directory = upgrade, directory
        pins = "healthchecks" if upgrade.commits else f"{upgrade.pins}{age}"
        lines = Path(__file__).with_name(f"{pins}.txt").read_text().splitlines()
        packages = tools.python_packages(f"django-packages-{pins}", tuple(line for line in lines if line[0] != "#"), "--no-deps")
        self._environment = {
            **os.environ,
            "PYTHONPATH": os.pathsep.join([str(directory), CLIENT, packages]),
            "PYTHONDONTWRITEBYTECODE": "1",
            "DJANGO_SETTINGS_MODULE": "settings",
            "CLIENT_APP": "syzygy_client",
            **environment,
        }
        self.write("urls.py", URLS)
        if upgrade.commits:
            self._check_out(upgrade.commits[age == "new"])
        apps = upgrade.apps.split()
        self.write("settings.py", f"{'from hc.settings import *' if upgrade.commits else ''}\nAPPS = {apps}{SETTINGS}{upgrade.settings}\n")

    def _check_out(self, commit: str) -> None:
        project = Project(f"healthchecks-{commit[:8]}", "healthchecks/healthchecks", commit, "", ["hc"], omit=["*/tests/*", "*/static/*"])
        clones = os.environ.get("SYZYGY_CORPUS_CLONES")
        for name, content in read_files(project, Path(clones) if clones else None).items():
            self.write(f"hc/{name}", content.decode())
        self.write("CHANGELOG.md", "")  # its settings read the version there

    def write(self, name: str, text: str, mode: str = "w") -> None:
        (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.directory / name, mode) as file:
            file.write(text)

    def manage(self, *words: str, **environment: str) -> subprocess.CompletedProcess[str]:
        return self._python("-m", "django", *words, **environment)

    def serve(self, then: str = "") -> subprocess.CompletedProcess[str]:
        """Reads and rewrites every row, deletes a user, and uses the package."""
        return self._python("-c", f"USE = {self._upgrade.use!r}{SERVE}{then}")

    def _python(self, *arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
        command, env = [sys.executable, *arguments], {**self._environment, **environment}
        return subprocess.run(
            command, cwd=self.directory, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600
        )
