"""Every command that offers --output prints only JSON on standard output with --output json, whether it succeeds or fails.

The commands come from --help, so a new one is covered without a change here.
"""

import json
import os
import re
import unittest
from typing import Any, Iterator

from ..support.cli import commands_of, flags_in, help_of
from ..support.project import Project, ProjectTest
from ..support.site import Ended, nobody


def commands_with_output(*words: str) -> Iterator[list[str]]:
    """Each with a value for its required positional arguments."""
    text = help_of(os.environ["SYZYGY"], *words)
    if "--output" in flags_in(text.split("\nExample")[0]):
        required = re.sub(r"\[.*?\]", "", text.split("[OPTIONS]")[1].splitlines()[0]).split()
        yield [*words, *("0001" for name in required if name != "SUBCOMMAND")]
    for name in sorted(commands_of(text)):
        yield from commands_with_output(*words, name)


class Json(ProjectTest):
    def printed(self, run: Ended) -> list[Any]:
        lines = [json.loads(line) for line in run.out.splitlines()] if not run.out.startswith("{\n") else [json.loads(run.out)]
        if run.code not in (0, 1):
            self.assertTrue(lines, run.err)
        if lines and "error" in lines[-1]:
            self.assertEqual(lines[-1]["error"]["exit_code"], run.code)
            self.assertTrue(lines[-1]["error"]["reason"] and lines[-1]["error"]["message"])
        return lines

    def configured(self) -> Project:
        project = self.project(True, m0001_users="CREATE TABLE users (id int);")
        settings = {"DATABASE": project.site.database, "TARGET": project.site.target, "PARTY": "eu-west", "QUORUM": "1", "REASON": "test"}
        project.env.update({f"SYZYGY_{name}": value for name, value in settings.items()}, SYZYGY_TIMEOUT="5s")
        return project

    def test_every_command(self) -> None:
        commands = list(commands_with_output())
        self.assertIn(["history", "mark-applied", "0001"], commands)
        ready, unreachable, bare = self.configured(), self.configured(), Project(self.site())
        self.ends(0, ready.run("migrate"))
        self.ends(0, ready.run("target", "set", ready.site.target, "--quorum", "1"))  # so that the audit log has an entry
        unreachable.env.update(SYZYGY_DAEMON=nobody(), SYZYGY_CONNECT_TIMEOUT="50ms", SYZYGY_DATABASE=f"postgresql://{nobody()}/x")
        bare.env.update(DATABASE_URL="", SYZYGY_DAEMON=nobody(), SYZYGY_CONNECT_TIMEOUT="50ms")
        for command in commands:
            for name, project in (("ready", ready), ("unreachable", unreachable), ("bare", bare)):
                with self.subTest(command=command, project=name):
                    run = project.run(*command, "--output", "json")
                    self.assertTrue(self.printed(run), run.err)
            with self.subTest(command=command, project="wrong flag"):
                (line,) = self.printed(self.ends(2, bare.run(*command, "--output=json", "--non\udcffsense")))
                self.assertEqual(line["error"]["reason"], "USAGE")

    def test_migrate_prints_what_it_writes_to_the_result_file(self) -> None:
        project = self.configured()
        for more, outcome in (((), "applied"), ((), "nothing_pending"), (("--break-glass", "--to", "0001"), "nothing_pending")):
            result = project.json("migrate", *more, "--result", "result.json")
            self.assertEqual((result["outcome"], result["exit_code"]), (outcome, 0))
            self.assertEqual(result, json.loads((project.root / "result.json").read_text()))
        project.site.write(m0002_bad="CREATE TABLE users (id int);")
        result = project.json("migrate")
        self.assertEqual((result["outcome"], result["error"]["exit_code"]), ("failed", 80))

    def test_the_modes_of_a_command(self) -> None:
        project = self.configured()
        self.assertEqual(project.json("history", "adopt", "--at", "0001")["adopted"], ["0001"])
        self.assertIs(project.json("audit", "--verify")["intact"], True)
        self.assertIn("baseline_findings", project.json("lint", "--write-baseline", "baseline"))
        self.assertIn("event trigger", json.loads(project.run("guard", "--output", "json", "install", "--print").out)["sql"].lower())
        self.assertEqual(json.loads(project.run("guard", "--output", "json", "remove").out), {"removed": False})

    def test_the_setting_may_come_from_the_environment_or_the_file(self) -> None:
        project = self.project()
        self.assertEqual(json.loads(project.run("list", "--nonsense", SYZYGY_OUTPUT="json").out)["error"]["exit_code"], 2)
        (project.root / "syzygy.toml").write_text('output = "json"\n')
        self.assertEqual(json.loads(project.run("list").out)["error"]["exit_code"], 2)
        self.assertEqual(project.run("list", "--output", "text").out, "")


if __name__ == "__main__":
    unittest.main()
