"""The portable program, built natively: what it says about the work that needs a database. $SYZYGY_PORTABLE names it."""

import json
import os
import shlex
import subprocess
import sys
import unittest
from pathlib import Path

from ..support.manual import Block, ExampleTest, code_blocks, page, sections
from ..support.processes import BOUND, ScratchDirectory

# Stands in for `docker run`: the native program runs in the mounted directory, with only the variables that are passed.
DOCKER = """\
docker() {
  local variables=() mount directory
  shift
  while [[ $1 == -* ]]; do
    case $1 in
      --rm) shift; continue ;;
      -v) mount=$2 ;;
      -w) directory=$2 ;;
      -e) [[ $2 == *=* ]] && variables+=("$2") || variables+=("$2=${!2}") ;;
    esac
    shift 2
  done
  [ -d "${mount%:*}/.git" ] && env -i -C "${mount%:*}${directory#"${mount##*:}"}" PATH="$PATH" "${variables[@]}" "$NATIVE" "${@:3}"
}
"""


class Portable(unittest.TestCase):
    def setUp(self):
        scratch = ScratchDirectory("portable")
        self.addCleanup(scratch.close)
        self.here = Path(scratch.path, "my shop")
        (self.here / "migrations").mkdir(parents=True)
        (self.here / "syzygy.toml").write_text('dir = "migrations"\n')
        (self.here / "migrations/0001_users.sql").write_text("CREATE TABLE users (id int, fax text);\n")
        git = ["git", "-C", scratch.path, "-c", "user.name=test", "-c", "user.email=test@example.com"]
        for words in ("init -b main", "add .", "commit -m users"):
            subprocess.run([*git, *words.split()], check=True, capture_output=True, timeout=BOUND)
        (self.here / "migrations/0002_fax.sql").write_text("ALTER TABLE users DROP COLUMN fax;\n")

    def start(self, command, code, **env):
        done = subprocess.run(
            command, cwd=self.here, env={"PATH": os.environ["PATH"], **env}, capture_output=True, text=True, timeout=BOUND
        )
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def portable(self, line, code=0, **env):
        return self.start([os.environ["SYZYGY_PORTABLE"], *shlex.split(line)], code, **env)

    def test_it_prints_what_the_native_program_prints(self):
        for line, code in (("check", 0), ("check --output json", 0), ("lint", 0), ("plan", 0), ("explain lost-index", 0), ("split", 2)):
            with self.subTest(line):
                ours, native = self.portable(line, code), self.start([os.environ["SYZYGY"], *line.split()], code)
                self.assertEqual((ours.stdout, ours.stderr), (native.stdout, native.stderr))

    def test_the_container_command_works_as_printed(self):
        env = {"DATABASE_URL": "sqlite:app.db", "SYZYGY_TO": "0001"}
        refusal = self.portable("migrate --local", 2, **env).stderr
        self.assertIn("migrate needs a database or the daemon", refusal)
        (command,) = [line for line in refusal.splitlines() if line.startswith("  docker run ")]
        done = self.start(["bash", "-c", DOCKER + command], 0, NATIVE=os.environ["SYZYGY"], **env)
        self.assertIn("1 applied", done.stderr)

    def test_a_flag_that_needs_a_database_is_refused(self):
        url = "postgresql://db/orders"
        commands = ("check", "lint", "plan", "split migrations/0002_fax.sql")
        for line in ("check --rows", "check --schema-file schema.sql", *(f"{command} --database {url}" for command in commands)):
            with self.subTest(line):
                self.assertRegex(self.portable(line, 2).stderr, rf"(?s)^syzygy: --[\w-]+ needs .*docker run .* syzygy syzygy {line}\n")
        self.assertEqual(json.loads(self.portable("status --output json", 2).stdout)["error"]["reason"], "CANNOT_CONNECT")

    def test_a_configured_database_can_be_ignored_as_advised(self):
        self.assertIn('pass --database ""', self.portable("lint", 2, SYZYGY_DATABASE="postgresql://db/orders").stderr)
        self.portable('lint --database ""', SYZYGY_DATABASE="postgresql://db/orders")

    def test_the_container_command_has_no_secret(self):
        for flags in ("--database postgresql://me:hunter2@db/x", "--database=postgresql://db/x?password=hunter2"):
            refusal = self.portable(f"list {flags} --password-command 'echo hunter2'", 2, PGPASSWORD="hunter2").stderr
            self.assertNotIn("hunter2", refusal)
            self.assertRegex(refusal, "-e PGPASSWORD .* list --database[ =]URL --password-command COMMAND")

    def test_check_lists_what_it_skipped(self):
        (self.here / "syzygy.toml").write_text('dir = "migrations"\nschema_file = "schema.sql"\n')
        for output in ("text", "github", "markdown"):
            self.assertRegex(self.portable(f"check --output {output}").stdout, r"(?si)not checked.*schema\.sql is up to date.* container")
        self.assertEqual([one["part"] for one in json.loads(self.portable("check --output json").stdout)["skipped"]], ["schema_file"])
        self.assertIn("--scratch needs a database", self.portable("check --scratch postgresql://db/postgres", 2).stderr)


class Manual(ExampleTest):
    PROJECT = """\
mkdir ../portable && ln -s "$PORTABLE" ../portable/syzygy && PATH=$PWD/../portable:$PATH
git init -qb main && syzygy init
echo 'CREATE TABLE users (id int, name text);' > migrations/0001_users.sql && git add . && git commit -qm users
"""

    def blocks(self, title):
        return code_blocks(sections(page("docs/install.md"))[title])

    def test_what_works(self):
        self.follow([Block("sh", self.PROJECT), *self.blocks("What works")], PORTABLE=os.environ["SYZYGY_PORTABLE"])

    def test_the_hook_stops_a_commit_that_cannot_ship(self):
        commits = f"""\
cat > .pre-commit-config.yaml <<'END'
{code_blocks(sections(page("docs/lint.md"))["Check before each commit"])[0].content}END
export PRE_COMMIT_HOME=$PWD/../pre-commit
git add . && git commit -qm hook && {shlex.quote(sys.executable)} -m pre_commit install
git worktree add -q ../branch && cd ../branch
echo 'ALTER TABLE users RENAME COLUMN name TO full_name;' > migrations/0002_name.sql && git add .
git commit -qm rename || echo refused
syzygy split migrations/0002_name.sql --bridge-renames && git add . && git commit -qm rename && echo committed
"""
        output = Block("text", "migrations/0002_name.sql:1:19: error: renames column name ...\nrefused\ncommitted\n")
        self.follow([Block("sh", self.PROJECT), Block("sh", commits), output], PORTABLE=os.environ["SYZYGY_PORTABLE"])


if __name__ == "__main__":
    unittest.main()
