"""Real migration tools and Syzygy apply generated directories with awkward names: same order, and nothing twice.

SYZYGY_FORMATS names the tools ("all", or names separated by spaces; default: those that install quickly). SYZYGY_FORMAT_CASES is the number of
directories for each, and SYZYGY_SEED the seed of the first.
"""

import os
import shutil
from pathlib import Path
from random import Random

from ..format_oracle.formats import Format, chosen
from ..support.repository import Repository
from ..support.site import CliTest, Site, syzygy

MIGRATIONS = 6


class Oracle(CliTest):
    def place(self, tool: Format) -> Site:
        site = self.site(True)
        site.dir = site.path(tool.folder)
        return site

    def ship(self, site: Site, tool: Format, names: list[str]) -> None:
        shutil.rmtree(site.dir, ignore_errors=True)
        tool.write(Path(site.dir), names)

    def trail(self, site: Site) -> list[str]:
        with self.postgres.connect(site.database.rsplit("/", 1)[1]) as connection:
            return [str(name) for (name,) in connection.execute("SELECT name FROM trail ORDER BY n")]

    def migrate(self, site: Site, *more: str) -> None:
        run = site.alone(*more)
        self.assertEqual(run.code, 0, run.err)

    def adopt(self, site: Site) -> None:
        run = syzygy("history", "adopt", "--database", site.database, "--dir", site.dir)
        self.assertIn("will keep that table up to date", run.out, run.err)

    def compare(self, tool: Format, seed: int) -> None:
        random = Random(f"{tool.name} {seed}")
        names = tool.names(random, MIGRATIONS)
        alone = self.place(tool)
        self.ship(alone, tool, names)
        tool.migrate(Path(alone.dir), alone.database)
        order = self.trail(alone)
        self.assertCountEqual(order, names)

        # Syzygy builds a new database, in which the tool then finds only the last migration pending.
        new = self.place(tool)
        self.ship(new, tool, order[:-1])
        self.migrate(new, *([] if tool.certain else ["--format", tool.name]))
        self.assertEqual(self.trail(new), order[:-1])
        self.ship(new, tool, order)
        tool.migrate(Path(new.dir), new.database)
        self.assertEqual(self.trail(new), order)

        first, second = sorted(random.sample(range(1, len(order)), 2))
        turns = self.place(tool)
        self.ship(turns, tool, order[:first])
        tool.migrate(Path(turns.dir), turns.database)
        self.ship(turns, tool, order[:second])
        self.adopt(turns)
        self.migrate(turns)
        self.assertEqual(self.trail(turns), order[:second])
        self.ship(turns, tool, order)
        tool.migrate(Path(turns.dir), turns.database)
        self.adopt(turns)
        self.migrate(turns)
        self.assertEqual(self.trail(turns), order)

    def test_same_order_and_nothing_twice(self) -> None:
        self.assertTrue(chosen(), "SYZYGY_FORMATS names no tool")
        start = int(os.environ.get("SYZYGY_SEED", "1"))
        for tool in chosen():
            for seed in range(start, start + int(os.environ.get("SYZYGY_FORMAT_CASES", "1"))):
                with self.subTest(f"SYZYGY_FORMATS={tool.name} SYZYGY_SEED={seed}"):
                    self.compare(tool, seed)

    def test_the_tool_runs_a_directory_with_a_withdrawn_and_a_corrected_migration(self) -> None:
        for tool in chosen():
            with self.subTest(f"SYZYGY_FORMATS={tool.name}"):
                names = [f"V{n}__step" if tool.name == "flyway" else f"{n}_step" for n in (1, 2, 3)]
                site = self.place(tool)
                self.ship(site, tool, names)
                git = Repository(Path(site.scratch.path), SYZYGY_DIR=site.dir, SYZYGY_FORMAT=tool.name)
                git.commit(tool.folder)
                self.ship(site, tool, [names[0], names[2]])
                last = Path(site.dir, tool.file.format(names[2]))
                last.write_text(last.read_text().replace(names[2], "corrected"))
                git.must("syzygy withdraw 2 --reason 'not needed'; syzygy withdraw 3 --corrected --reason typo")
                tool.migrate(Path(site.dir), site.database)
                self.assertEqual(self.trail(site), [names[0], "corrected"])
