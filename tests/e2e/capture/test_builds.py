"""The tool runs a build of its migrations, which can be older than their sources."""

import shlex
from pathlib import Path

import yaml

from .case import columns
from .test_branches import NICKNAME, WEIGHT, BranchTest

JOBS = Path(__file__).parents[3] / "deploy/ci"
BUILD = "rm -rf dist; mkdir dist; cp -r versions dist"
DROP = "ALTER TABLE accounts DROP COLUMN {}".format


class StaleBuilds(BranchTest):
    def setUp(self):
        super().setUp()
        settings = self.root / "syzygy.toml"
        settings.write_text(settings.read_text().replace('\nrun = "', '\nrun = "cd dist && '))
        self.git.must("git switch -qc feature")

    def contents(self):
        return {path.name: path.read_text() for path in (self.root / "migrations").iterdir()}

    def jobs(self):
        """Their scripts, with stand-ins for npm and docker."""
        github, gitlab = (yaml.safe_load((JOBS / f"{name}-capture.yml").read_text()) for name in ("github", "gitlab"))
        scripts = shlex.split(github["jobs"]["capture"]["steps"][-1]["run"])[-1], "\n".join(gitlab["capture"]["script"])
        return [f'npm() {{ [ "$1" = ci ] || {{ {BUILD}; }}; }}\n{script}' for script in scripts]

    def test_the_jobs_report_it_and_split_corrects_it(self):
        self.revision("b2", "a1", DROP("name"))
        self.git.must(BUILD)
        self.revision("b2", "a1", DROP("fax"))
        self.git.must("syzygy split; cp -r dist stale")
        for job in self.jobs():
            self.ends(1, self.git.run(f"cp -r stale/. dist\n{job}"), "b2 has changed")
        self.ends(0, self.git.run("syzygy split"), "although its source is unchanged")
        self.ends(0, self.deploy())
        self.assertEqual(set(columns(self.production)), {"id", "name", "plan"})

    def test_edits_and_numbers_stay_and_an_older_build_deletes_nothing(self):
        self.revision("b2", "a1", WEIGHT)
        self.git.must(f"{BUILD}; syzygy split; mv migrations/0030_b2_change.sql migrations/0070_b2_change.sql")
        self.file("b2").write_text(self.file("b2").read_text().replace("weight int", "weight integer /* grams */"))
        edited = self.contents()
        self.assertNotIn("wrote", self.ends(0, self.git.run("syzygy split")).err)
        self.ends(65, self.git.run("rm dist/versions/b2*; syzygy split"), "did not run migration b2", "Build the application")
        self.assertEqual(self.contents(), edited)
        self.revision("b3", "b2", NICKNAME)
        self.git.must(f"{BUILD}; syzygy split")
        self.assertLess(edited.items(), self.contents().items())

    def test_it_is_not_moved_behind_a_handwritten_file(self):
        self.revision("b2", "a1", WEIGHT)
        self.git.must(f"{BUILD}; syzygy split; echo 'ANALYZE accounts;' > migrations/0040_analyze.sql")
        self.ends(65, self.git.run("sed -i s/weight/height/ dist/versions/b2*; syzygy split"), "b2 has changed", "Delete this file")
