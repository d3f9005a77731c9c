"""README and docs/: they name only flags, commands and files that exist, and the exit codes that `syzygy --help-all` lists.
docs/reference.md is compared with that help (SYZYGY_REWRITE=1 regenerates it).

Run by ctest (e2e_docs_references) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import functools
import glob
import os
import re
import unittest
from pathlib import Path
from typing import Dict, Set

from tests.e2e.support.cli import all_flags_of_syzygy, commands_of, flags_in, help_of
from tests.e2e.support.reference import reference_page

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
REFERENCE = os.path.join(ROOT, "docs", "reference.md")
OLDER_SPELLINGS = {"sever"}  # they have the help of the current command

# Flags of others that the pages name: ./dev, the simulation, cmake, ctest, git, docker, Django, node-pg-migrate, Prisma, pg_dump.
OTHERS = set(
    """--hostname --port --username --keep --preset --test-dir --output-on-failure --quorum-timeout --help --rounds --long --list --values --from-literal --cert --key
    --executor --wait --deploy --jobs --seed --with --story --shrink --install --component --prefix --strip-components --update --noinput --no-check-order
    --sample --page --data-only --table --schema-only --no-owner --exclude-schema --exclude-table --type --force-conflicts --wait-for-jobs --selector --all-containers --tail --ignore-errors
    --tag --only --installed --shell --from-file --set --reuse-values --weeks --server --rm --privileged --build-context --build-arg --short --no-edit --no-install --fail-with-body --json --create-only --fail-level""".split()
)


@functools.cache
def pages() -> Dict[str, str]:
    found = [os.path.join(ROOT, name) for name in ("README.md", "CONTRIBUTING.md", "CHANGELOG.md", "client/python/README.md")]
    found += [os.path.join(ROOT, name) for name in ("client/python/CHANGELOG.md", "client/wasm/README.md")]
    found += glob.glob(os.path.join(ROOT, "src", "**", "*.md"), recursive=True)
    found += glob.glob(os.path.join(ROOT, "docs", "**", "*.md"), recursive=True)
    found += glob.glob(os.path.join(ROOT, "client", "python", "docs", "*.md"))
    texts = {}
    for path in found:
        with open(path) as file:
            texts[path] = file.read()
    return texts


@functools.cache
def headings(text: str) -> Set[str]:
    """As a link names them: "What may it do?" is #what-may-it-do."""
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in re.findall(r"^#+ (.*)", text, re.MULTILINE)}


class DocsTest(unittest.TestCase):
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
        self.assertEqual(used - known, set())
        self.assertEqual(known - used - OLDER_SPELLINGS, set(), "a command that no page shows")

    def test_every_command_has_its_own_example_with_flags_that_it_accepts(self) -> None:
        binary = os.environ["SYZYGY"]
        todo = [[name] for name in commands_of(help_of(binary)) - OLDER_SPELLINGS]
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
        table = pages()[os.path.join(ROOT, "docs", "troubleshooting.md")].split("## Exit codes")[1].split("\n## ")[0]
        in_table = set(re.findall(r"^\| ([0-9]+|128\+n) \|", table, re.MULTILINE))
        in_help = set(re.findall(r"(?:^|[;:\s])([0-9]+|128\+n) ", " " + listed))
        self.assertEqual(in_table, in_help)

    def test_the_reference_is_current(self) -> None:
        generated = reference_page(os.environ["SYZYGY"], os.environ["SYZYGYD"])
        if os.environ.get("SYZYGY_REWRITE"):
            Path(REFERENCE).write_text(generated)
        self.assertEqual(Path(REFERENCE).read_text(), generated, "run this test with SYZYGY_REWRITE=1")
        self.assertEqual(all_flags_of_syzygy() - flags_in(generated), set())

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
