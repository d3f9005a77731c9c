"""A base for tests that edit a project's models, run its commands, and type what the messages print."""

import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

from .forked import run_forked
from .rounds import RoundsCase
from .staged import STAGES


class DeveloperCase(RoundsCase):
    def setUp(self):
        self.site = self.shop()
        self.site.apps = "syzygy_client"
        self.root = Path(self.site.scratch.path)
        for path in self.root.glob("shop/migrations/0*"):
            path.unlink()
        self.settings()

    def settings(self, text=""):
        self.site.write("settings.py", STAGES + text)

    def models(self, **bodies):
        """By model: its lines."""
        classes = (f"class {name}(Model):\n" + "".join(f"    {line}\n" for line in lines or ["pass"]) for name, lines in bodies.items())
        self.site.write("shop/models.py", "import uuid\nfrom django.db.models import *\n" + "".join(classes))

    def files(self):
        return {path.name: path.read_text() for path in sorted(self.root.glob("shop/migrations/0*"))}

    def build(self, release):
        """Keeps the project as it is now, for `manage(release=…)`."""
        shutil.copytree(self.root, self.root / "images" / release, ignore=shutil.ignore_patterns("images"))

    def manage(self, *words, code=0, release="", region="eu", answers="", **environment):
        env = {**self.site.environment(region), "SYZYGY_RELEASE": release, **environment}
        command = [str((self.root / "images" / release if release else self.root) / "manage.py"), *words]
        done = run_forked(command, "/", env, answers, merged=True)
        said = done.stdout
        self.assertEqual(done.returncode, code, said)
        self.assertNotIn("Traceback", said)
        return said

    def follow(self, said, start, **named):
        """Runs each printed command that begins with `start`, with values for its placeholders."""
        commands, output = re.findall(rf"(?m): ({re.escape(start)}.*)$", said), ""
        self.assertTrue(commands, said)
        values = {
            "...": "a test",
            "URL": f"{self.postgres.url.rpartition('/')[0]}/{self.site.database}",
            "RELEASE": named.get("release", ""),
        }
        for command in dict.fromkeys(commands):
            program, *words = (values.get(word, word) for word in shlex.split(command))
            if program == "python":
                output += self.manage(*words[1:], **named)
                continue
            env = {**os.environ, "SYZYGY_DAEMON": self.daemon.grpc}
            done = subprocess.run([os.environ["SYZYGY"], *words], env=env, cwd=self.root, capture_output=True, text=True)
            if "rerun this command with --overwrite" in done.stderr:
                done = subprocess.run([*done.args, "--overwrite"], env=env, cwd=self.root, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, command + done.stdout + done.stderr)
            output += done.stdout + done.stderr
        return output

    def code(self, text, **named):
        """Runs application code."""
        return self.manage("shell", "-v0", "-c", f"from shop.models import *\n{text}", **named).strip()
