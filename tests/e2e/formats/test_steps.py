"""A rename and an index ship through steps files, while the real tool applies the same directory to a laptop's database.

SYZYGY_FORMATS names the tools, as in test_oracle.py.
"""

import unittest
from pathlib import Path

from ..format_oracle.formats import Format, chosen
from ..support.project import Project
from ..support.steps import INDEX, RENAME, USERS, StepsTest, git


class RealTools(StepsTest):
    def write(self, tool: Format, directory: Path, texts: list[str]) -> None:
        names = [tool.ordinary_name(number) for number in range(1, len(texts) + 1)]
        for name, text in zip(names, texts, strict=True):
            path = directory / tool.file.format(name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(tool.header + text)
        tool.index(directory, names)

    def ship(self, tool: Format) -> None:
        project, laptop = Project(self.site(True)), Project(self.site(True))
        directory = project.root / tool.folder
        project.site.dir = str(directory)
        self.write(tool, directory, [USERS])
        self.ends(0, project.run("init", "--dir", tool.folder, "--format", tool.name), "marks *.steps as generated")
        self.assertIn("*.steps linguist-generated", (project.root / ".gitattributes").read_text())
        tool.migrate(directory, project.site.database)
        self.ends(0, project.run("history", "adopt"))
        git(project, "init", "--initial-branch", "main")
        git(project, "add", tool.folder)
        git(project, "commit", "--message", "first")

        self.write(tool, directory, [USERS, RENAME + INDEX])
        git(project, "add", tool.folder)
        self.ends(0, project.run("split", "--since", "main", "--bridge-renames"))
        (generated,) = (line for line in git(project, "status", "--porcelain", tool.folder).splitlines() if line[1] != " ")
        self.assertRegex(generated, r"^\?\? .*\.steps$")
        self.ends(0, project.run("check", "--strict", "--base", "main"))

        tool.migrate(directory, laptop.site.database)
        on_laptop = {"DATABASE_URL": laptop.site.database}
        self.ends(0, project.run("history", "adopt", **on_laptop), "adopted 2 migrations")
        self.ends(0, project.run("migrate", "--local", **on_laptop), "nothing to do")

        # Between the stages the tool finds nothing to do, until the change is abandoned.
        self.ends(0, self.deploy(project, "--pre-deploy"), "2 deferred")
        tool.migrate(directory, project.site.database)
        self.assertEqual(project.sql("SELECT name, full_name FROM users WHERE id = 1"), [("Ada", "Ada")])
        self.ends(65, project.run("history", "adopt"), "nothing to adopt")
        self.ends(0, project.run("abandon", tool.ordinary_id(2), "--ignore-gate", "--reason", "test"))
        self.ends(0, self.deploy(project, "--pre-deploy"), "2 deferred")
        self.ends(0, self.deploy(project, "--post-deploy"), "2 applied")
        tool.migrate(directory, project.site.database)
        self.assertEqual(*([line for line in self.schema(one) if "users" in line] for one in (project, laptop)))

    def test_each_tool(self):
        for tool in chosen():
            with self.subTest(f"SYZYGY_FORMATS={tool.name}"):
                self.ship(tool)


if __name__ == "__main__":
    unittest.main()
