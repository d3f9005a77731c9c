"""README and docs/: they name only flags, commands and files that exist, and the exit codes that `syzygy --help-all` lists. The
examples of the README and the tutorial are run, and docs/reference.md is compared with it (SYZYGY_REWRITE=1 regenerates it).

Run by ctest (e2e_docs) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import glob
import os
import re
import signal
import sqlite3
import subprocess
import unittest
from contextlib import closing, suppress
from pathlib import Path
from typing import Dict, List, Set, Tuple

from tests.e2e.support.cli import all_flags_of_syzygy, commands_of, flags_in, help_of
from tests.e2e.support.postgres import Postgres
from tests.e2e.support.processes import BOUND, ScratchDirectory, free_port
from tests.e2e.support.reference import reference_page

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))
REFERENCE = os.path.join(ROOT, "docs", "reference.md")

# Flags of others that the pages name: ./dev, the simulation, cmake, ctest, git, docker, Django, node-pg-migrate, pg_dump.
OTHERS = set(
    """--hostname --port --username --keep --preset --test-dir --output-on-failure --quorum-timeout --help --rounds --long --list --values --from-literal --cert --key
    --wait --deploy --jobs --seed --with --story --shrink --install --component --prefix --strip-components --update --no-check-order
    --schema-only --no-owner --exclude-schema --exclude-table
    --only --installed --from-file --set --weeks --server --privileged --build-context""".split()
)


def pages() -> Dict[str, str]:
    found = [os.path.join(ROOT, name) for name in ("README.md", "CONTRIBUTING.md", "CHANGELOG.md", "client/python/README.md")]
    found.append(os.path.join(ROOT, "src", "round", "PROTOCOL.md"))
    found += glob.glob(os.path.join(ROOT, "docs", "**", "*.md"), recursive=True)
    texts = {}
    for path in found:
        with open(path) as file:
            texts[path] = file.read()
    return texts


def headings(text: str) -> Set[str]:
    """As a link names them: "What may it do?" is #what-may-it-do."""
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in re.findall(r"^#+ (.*)", text, re.MULTILINE)}


def code_blocks(page: str) -> List[Tuple[str, str]]:
    """The language and the content of each fenced block."""
    return re.findall(r"^```(\w*)\n(.*?)^```$", Path(ROOT, page).read_text(), re.MULTILINE | re.DOTALL)


def stable_lines(output: str) -> List[str]:
    """The lines of a command's output, without what differs between runs: timestamps, durations and user@host."""
    return re.sub(r"\d{4}-\d\d-\d\d [\d:]+ UTC| *\d[\d.]* m?s\b|\(\S+@\S+\)", "*", output).splitlines()


class DocsTest(unittest.TestCase):
    def empty_directory(self) -> Tuple[str, Dict[str, str]]:
        """A new directory, and an environment with both programs on the PATH and free ports for the daemon."""
        scratch = ScratchDirectory("docs")
        self.addCleanup(scratch.close)
        here = os.path.join(scratch.path, "empty")
        os.mkdir(here)
        for name in ("SYZYGY", "SYZYGYD"):
            os.symlink(os.environ[name], os.path.join(scratch.path, name.lower()))
        http, grpc = (f"127.0.0.1:{free_port()}" for _ in range(2))
        env = {
            **os.environ,
            "PATH": f"{scratch.path}:{os.environ['PATH']}",
            "SYZYGY_HTTP": http,
            "SYZYGY_GRPC": grpc,
            "SYZYGY_DAEMON": grpc,
        }
        return here, env

    def test_every_flag_exists(self) -> None:
        daemon = os.environ["SYZYGYD"]
        known = all_flags_of_syzygy() | flags_in(help_of(daemon)) | OTHERS
        for group in ("store", "token"):
            for command in commands_of(help_of(daemon, group)):
                known |= flags_in(help_of(daemon, group, command))
        known |= flags_in(help_of(daemon, "notify"))
        for path in glob.glob(os.path.join(ROOT, "client/python/syzygy_client/**/*.py"), recursive=True):
            with open(path) as file:
                known |= flags_in(file.read())  # manage.py's own --help needs a Django project
        self.assertIn("--break-glass", known)
        for path, text in pages().items():
            self.assertEqual(flags_in(text) - known, set(), path)

    def test_every_command_exists(self) -> None:
        known = commands_of(help_of(os.environ["SYZYGY"]))
        used: Set[str] = set()
        for path, text in pages().items():
            if path != REFERENCE:  # generated, so it names every command
                used |= set(re.findall(r"(?:^|[`\n]|&& )syzygy ([a-z][a-z-]*)", text))
        self.assertIn("migrate", used)
        self.assertEqual(used - known - {"abort"}, set())
        self.assertEqual(known - used, set(), "a command that no page shows")

    def test_every_command_has_its_own_example_with_flags_that_it_accepts(self) -> None:
        binary = os.environ["SYZYGY"]
        todo = [[name] for name in commands_of(help_of(binary))]
        self.assertGreater(len(todo), 15)
        for words in todo:
            text = help_of(binary, *words)
            todo += [[*words, name] for name in commands_of(text)]
            examples = re.findall(rf"^  syzygy {' '.join(words)}\b[^#\n]*", text, re.MULTILINE)
            self.assertTrue(examples, words)
            if not commands_of(text):
                self.assertLessEqual(
                    flags_in(" ".join(one.split(" -- ")[0] for one in examples)), flags_in(text.split("\nExample")[0]), words
                )

    def test_the_exit_codes_are_those_of_the_help(self) -> None:
        listed = help_of(os.environ["SYZYGY"]).split("Exit codes:")[1]
        table = pages()[os.path.join(ROOT, "docs", "commands.md")].split("## Exit codes")[1].split("\n## ")[0]
        in_table = set(re.findall(r"^\| ([0-9]+|128\+n) \|", table, re.MULTILINE))
        in_help = set(re.findall(r"(?:^|[;:\s])([0-9]+|128\+n) ", " " + listed))
        self.assertEqual(in_table, in_help)

    def test_what_the_readme_does_in_an_empty_directory(self) -> None:
        text = pages()[os.path.join(ROOT, "README.md")]
        block = text.split("in an empty directory:\n\n```\n")[1].split("```")[0]
        self.assertIn("--watch", block)
        # Whoever watches ends it by hand; here the three are waited for.
        script = "\n".join(
            "for job in $(jobs -p | tail -n +2); do wait $job || exit; done" if "--watch" in line else line for line in block.splitlines()
        )
        here, env = self.empty_directory()
        run = subprocess.Popen(["bash", "-c", f"set -m; trap 'kill %1; wait %1' EXIT\n{script}\n"], cwd=here, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)  # fmt: skip
        said, _ = run.communicate(timeout=BOUND)
        self.assertEqual(run.returncode, 0, said)
        self.assertEqual(said.count("applied 0001_users"), 1, said)
        self.assertEqual(said.count("syzygy: 1 applied"), 3, said)
        self.assertRegex(said, r"up    0001 ")

    def test_the_readme_shows_what_split_writes(self) -> None:
        original, *halves = [content for language, content in code_blocks("README.md") if language == "sql"]
        here, env = self.empty_directory()
        migrations = Path(here, "migrations")
        migrations.mkdir()
        (migrations / "0001_users.sql").write_text("CREATE TABLE users (id bigint PRIMARY KEY, fax text NOT NULL);\n")
        (migrations / "0002_contact.sql").write_text(original)
        subprocess.run(["syzygy", "split", "migrations/0002_contact.sql"], cwd=here, env=env, check=True, timeout=BOUND)
        self.assertEqual([file.read_text() for file in sorted(migrations.iterdir())[1:]], halves)

    def test_the_readme_quotes_the_tutorial(self) -> None:
        (quoted,) = [content for language, content in code_blocks("README.md") if language == "console"]
        tutorial = Path(ROOT, "docs", "tutorial.md").read_text()
        for line in quoted.splitlines():
            self.assertIn(line.removeprefix("$ "), tutorial)

    def follow(self, page: str) -> str:
        """Runs the `sh` blocks in one shell, and returns its directory.

        The lines of a `text` block must appear, in order, in the output of the block before it."""
        blocks = code_blocks(page)
        self.assertEqual({language for language, _ in blocks}, {"sh", "text"})
        script = "".join(
            f"exec > ../output-{index} 2>&1\n{content}" for index, (language, content) in enumerate(blocks) if language == "sh"
        )
        here, env = self.empty_directory()
        scratch = Postgres()
        self.addCleanup(scratch.close)
        env["SYZYGY_SCRATCH"] = scratch.url
        # The final `wait` also checks that the tutorial stops every process that it starts.
        shell = subprocess.Popen(["bash", "-ec", script + "wait\n"], cwd=here, env=env, start_new_session=True)
        with suppress(subprocess.TimeoutExpired):
            shell.wait(BOUND)
        with suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        outputs = {int(file.name.removeprefix("output-")): file.read_text() for file in Path(here).parent.glob("output-*")}
        self.assertEqual(shell.wait(), 0, f"{blocks[max(outputs)][1]}\n{outputs[max(outputs)]}")

        for index, (language, shown) in enumerate(blocks):
            if language == "text":
                printed = iter(stable_lines(outputs[index - 1].replace(env["SYZYGY_DAEMON"], "127.0.0.1:7411")))
                for line in stable_lines(shown):
                    self.assertTrue(line in printed, f"{line!r} is missing or out of order in:\n{outputs[index - 1]}")
        return here

    def test_local_development(self) -> None:
        with closing(sqlite3.connect(Path(self.follow("docs/local.md"), "app.db"))) as database:
            self.assertEqual([row[1] for row in database.execute("PRAGMA table_info(users)")], ["id", "email"])

    def test_the_local_start_of_the_readme(self) -> None:
        (block,) = [content for _, content in code_blocks("README.md") if "syzygy init" in content]
        here, env = self.empty_directory()
        run = subprocess.run(["bash", "-ec", block], cwd=here, env=env, capture_output=True, text=True, timeout=BOUND)
        self.assertEqual(run.returncode, 0, run.stderr)
        self.assertIn("created migrations/0001_create_users.sql", run.stdout)
        self.assertIn("syzygy: 1 applied", run.stderr)

    def test_the_tutorial(self) -> None:
        here = self.follow("docs/tutorial.md")
        with closing(sqlite3.connect(Path(here, "shop.db"))) as database:
            self.assertEqual([row[1] for row in database.execute("PRAGMA table_info(users)")], ["id", "name", "email"])

    def test_the_reference_is_current(self) -> None:
        generated = reference_page(os.environ["SYZYGY"], os.environ["SYZYGYD"])
        if os.environ.get("SYZYGY_REWRITE"):
            Path(REFERENCE).write_text(generated)
        self.assertEqual(Path(REFERENCE).read_text(), generated, "run this test with SYZYGY_REWRITE=1")
        self.assertEqual(all_flags_of_syzygy() - flags_in(generated), set())

    def test_every_exit_code_has_a_troubleshooting_section(self) -> None:
        listed = re.findall(r"^\| ([0-9]+) \|", Path(ROOT, "docs", "commands.md").read_text(), re.MULTILINE)
        explained = re.findall(r"^## Exit ([0-9]+):", Path(ROOT, "docs", "troubleshooting.md").read_text(), re.MULTILINE)
        self.assertEqual(["0", *explained], listed)

    def test_the_index_lists_every_page(self) -> None:
        docs = Path(ROOT, "docs")
        listed = set(re.findall(r"\]\(([^)#]*)", (docs / "README.md").read_text()))
        self.assertEqual({str(page.relative_to(docs)) for page in docs.rglob("*.md")} - listed, {"README.md"})

    def test_every_link_leads_somewhere(self) -> None:
        for path, text in pages().items():
            for link, heading in re.findall(r"\]\(([^)#:]*)(?:#([^)]*))?\)", text):
                file = os.path.normpath(os.path.join(os.path.dirname(path), link)) if link else path
                self.assertTrue(os.path.exists(file), f"{path}: {link}")
                self.assertIn(heading, {""} | headings(pages().get(file, "")), f"{path}: {link}")


if __name__ == "__main__":
    unittest.main()
