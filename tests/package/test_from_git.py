"""The commands that the manual gives for a git URL work. Run as root by `./dev check package`.

The URL is that of this checkout, so these tests see the last commit and not the working tree.
"""

import json
import os
import platform
import re
import shlex
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import unittest
import venv
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from unittest import mock

from tests.e2e.support.processes import Process, free_port, listens, wait_until
from tests.package.readme import ReadmeTest, code_block
from tests.package.system import BUILD_SECONDS, ROOT, built

PARTIES = ("eu-west", "us-east", "ap-south")


def from_here(block: str) -> str:
    return block.replace("https://git.example.com/syzygy.git", Path(ROOT).as_uri())


class FromGitTest(ReadmeTest):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="syzygy-git-")))

    def shell(self, script: str, **variables: str) -> str:
        done = subprocess.run(["bash", "-ec", script], cwd=self.directory, env={**os.environ, **variables}, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=BUILD_SECONDS)  # fmt: skip
        self.assertEqual(done.returncode, 0, f"{script}\n{done.stdout[-4000:]}")
        return done.stdout

    def start_daemon(self) -> tuple[str, str]:
        """Starts the tarball's daemon, and returns its HTTP and gRPC addresses."""
        self.shell(f"mkdir release && tar -xzf {shlex.quote(built('syzygy-*.tar.gz'))} -C release --strip-components=1")
        ports = free_port(), free_port()
        http, grpc = (f"127.0.0.1:{port}" for port in ports)
        command = [f"{self.directory}/release/bin/syzygyd", "--store", "memory:", "--http", http, "--grpc", grpc]
        self.addCleanup(Process(command, f"{self.directory}/daemon.log").stop, signal.SIGTERM)
        wait_until("the daemon listens", lambda: all(map(listens, ports)))
        return http, grpc


class ProgramsTest(FromGitTest):
    @unittest.skipIf(os.environ.get("SYZYGY_PACKAGE_SAMPLE"), "a sample leaves out this second optimised build")
    def test_one_command_builds_and_installs(self) -> None:
        system = self.system(platform.freedesktop_os_release()["VERSION_CODENAME"])  # cannot see the clone or this machine's libraries
        prefix = os.path.relpath(system.root + "/opt/tools", self.directory / "syzygy")
        leftover = Path(system.root, "opt/tools/libexec/syzygy/library-of-an-earlier-version.so")
        leftover.parent.mkdir(parents=True)
        leftover.touch()
        output = self.shell(from_here(code_block("docs/install.md", "git clone")).replace("--prefix ~/.local", f"--prefix {prefix}"))
        self.assertIn(f"installed syzygy and syzygyd in {system.root}/opt/tools/bin", output)
        self.assertFalse(leftover.exists())
        self.assertEqual(os.listdir(leftover.parents[1]), ["syzygy"])
        self.follow_the_readme(system, client="/opt/tools/bin", daemon="/opt/tools/bin")

    def test_an_unusable_prefix_is_refused_before_the_build(self) -> None:
        (self.directory / "file").touch()
        command = [f"{ROOT}/dev", "install", "--prefix", "file"]
        done = subprocess.run(command, cwd=self.directory, capture_output=True, text=True, timeout=60)
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn(f"error: cannot write to {self.directory}/file/bin", done.stderr)


class DjangoTest(FromGitTest):
    def setUp(self) -> None:
        super().setUp()
        venv.create(self.directory / "venv", with_pip=True)
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{self.directory}/venv/bin:{os.environ['PATH']}"))

    def create_project(self, http: str) -> None:
        """A project with one migration and the settings that the client's README shows for regions that deploy together."""
        (django,) = re.findall(r"^Django==\S+", Path(ROOT, "tests/e2e/requirements.txt").read_text(), re.MULTILINE)
        self.shell(f"pip install {django} && django-admin startproject project . && python manage.py startapp shop")
        settings = code_block("client/python/README.md", "SYZYGY_STAGES = True ").replace("127.0.0.1:7410", http)
        settings = re.sub(r'"(regions|hold)":.*', "", settings.replace("...]", '"shop"]'))
        with open(self.directory / "project/settings.py", "a") as file:
            file.write(settings)
        (self.directory / "project/urls.py").write_text("urlpatterns = []\n")
        (self.directory / "shop/models.py").write_text("from django.db import models\nclass Order(models.Model): pass\n")
        self.shell("python manage.py makemigrations shop")

    def test_three_clusters_migrate(self) -> None:
        self.shell(from_here(code_block("docs/install.md", "#subdirectory=")))
        http, grpc = self.start_daemon()
        self.create_project(http)
        pipeline = "timeout 120 bash -ec " + shlex.quote(code_block("client/python/README.md", "# before the deployment"))
        with ThreadPoolExecutor(len(PARTIES)) as pool:
            outputs = list(pool.map(lambda party: self.shell(pipeline, SYZYGY_REGION=party, SYZYGY_RELEASE="v1"), PARTIES))
        self.assertEqual(sum("Applying shop.0001_initial" in output for output in outputs), 1, outputs)
        with closing(sqlite3.connect(self.directory / "db.sqlite3")) as database:
            self.assertEqual(database.execute("SELECT app, name FROM django_migrations").fetchall(), [("shop", "0001_initial")])
        status = self.shell(f"release/bin/syzygy status --daemon {grpc} --target orders-prod --verbose")
        for party in PARTIES:
            self.assertIn(party, status)

    def test_the_lint_extra_installs_nothing_else(self) -> None:
        output = self.shell(f"pip install {shlex.quote(ROOT + '/client/python[lint]')}")
        self.assertNotIn("does not provide the extra", output)
        self.assertEqual(re.findall(r"^(\S+) @|^(?:\S+)==", self.shell("pip freeze"), re.MULTILINE), ["syzygy-client"])


# A parent with an older standard, warnings that Syzygy's code would fail, tests of its own, and a target named like one of Syzygy's.
PARENT = """\
cmake_minimum_required(VERSION 3.25)
project(party LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)
add_compile_options(-Werror -Wmissing-declarations -Wswitch-default)
enable_testing()
add_custom_target(generated)
add_executable(party party.cpp)
if(WITH_SYZYGY)
{fetch}
endif()
add_executable(unrelated party.cpp)
set_target_properties(unrelated PROPERTIES EXCLUDE_FROM_ALL ON)
install(TARGETS party)
"""


class FetchContentTest(FromGitTest):
    def configure(self, with_syzygy: str) -> tuple[dict[str, str], dict[str, str]]:
        """Returns the cache, and the compile command of each of the parent's targets."""
        self.shell(f"cmake -B build -G Ninja -D CMAKE_EXPORT_COMPILE_COMMANDS=ON -D WITH_SYZYGY={with_syzygy}")
        cache = dict(re.findall(r"^([\w-]+):\w+=(.*)", (self.directory / "build/CMakeCache.txt").read_text(), re.MULTILINE))
        commands = [entry["command"] for entry in json.loads((self.directory / "build/compile_commands.json").read_text())]
        return cache, {name: command for name in ("party", "unrelated") for command in commands if f"/{name}.dir/" in command}

    def test_a_project_gets_the_client_and_nothing_else(self) -> None:
        commit = self.shell(f"git -C {shlex.quote(ROOT)} rev-parse HEAD").strip()
        fetch = from_here(code_block("docs/api.md", "FetchContent_Declare")).replace("GIT_TAG main", f"GIT_TAG {commit}")
        (self.directory / "CMakeLists.txt").write_text(PARENT.format(fetch=fetch))
        shutil.copy(f"{ROOT}/client/cpp/example/party.cpp", self.directory)

        cache_before, commands_before = self.configure("OFF")
        cache, commands = self.configure("ON")
        self.assertEqual(commands["unrelated"], commands_before["unrelated"])
        self.assertEqual(re.findall(r" -[WwO]\S*", commands["party"]), re.findall(r" -[WwO]\S*", commands_before["party"]))
        self.assertEqual({name for name in cache_before if cache[name] != cache_before[name]}, {"WITH_SYZYGY", "CMAKE_NUMBER_OF_MAKEFILES"})
        added = cache.keys() - cache_before.keys()
        self.assertEqual([name for name in added if re.match(r"SYZYGY_|BUILD_|CMAKE_(?!HAVE_)", name)], [])
        self.assertEqual([name for name in added if re.search(r"(?i)boost|fmt|spdlog|sqlite|pq|pg_query|redis|cli11|toml|gtest", name)], [])

        self.shell("cmake --build build --parallel $(nproc) && cmake --install build --prefix installed")
        libraries = {path.name for path in self.directory.glob("build/**/*.a")}
        self.assertEqual(libraries, {f"libsyzygy_{name}.a" for name in ("base", "proto", "client_places", "client")})
        self.assertEqual(self.shell("find installed -type f"), "installed/bin/party\n")
        self.assertIn("Total Tests: 0", self.shell("ctest --test-dir build --show-only"))

        _, grpc = self.start_daemon()
        with ThreadPoolExecutor(2) as pool:
            for output in pool.map(lambda party: self.shell(f"installed/bin/party {grpc} orders {party}"), "ab"):
                self.assertRegex(output, r"(a b|b a) came\n(.*\n)*left\n$")


if __name__ == "__main__":
    unittest.main()
