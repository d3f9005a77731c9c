"""Flyway's repeatable migrations beside several releases: restarts, rollbacks, reverts and hotfixes.

SYZYGY_SEED is the seed of the first random sequence, and SYZYGY_SEQUENCES their number.
"""

import json
import os
import random
import re
import shlex
import sqlite3
from contextlib import closing
from dataclasses import dataclass

from ..support.regions import Shop
from ..support.site import CliTest, Ended, Site
from ..support.size import LONG

SEED = int(os.environ.get("SYZYGY_SEED", "1"))
SEQUENCES = int(os.environ.get("SYZYGY_SEQUENCES", "3" if LONG else "1"))
VIEWS = ("fees", "totals")
LATE = 1000  # texts from this number on are post-deploy


@dataclass(frozen=True)
class Release:
    name: str
    versions: tuple[int, ...]
    texts: dict[str, int]  # the number that each view returns


class Project:
    def __init__(self, site: Site) -> None:
        self.shop = Shop(site)
        self.releases: list[Release] = []
        self.deployed: dict[str, Release] = {}  # by region
        self.log: list[str] = []

    def release(self, base: Release | None = None, versions: tuple[int, ...] = (), **texts: int) -> Release:
        base = base or Release("", (1,), dict.fromkeys(VIEWS, 1))
        release = Release(f"v{len(self.releases) + 1}", versions or base.versions, base.texts | texts)
        self.shop.release(release.name)
        self.shop.configure(release.name, regions=["eu", "us"], format="flyway", hold="0s", unattended=False)
        directory = self.shop.checkout(release.name) / "migrations"
        for version in release.versions:
            (directory / f"V{version}__table.sql").write_text(f"CREATE TABLE t{version} (id int);")
        for view, text in release.texts.items():
            marker = f"-- syzygy:stage {'post' if text >= LATE else 'pre'}_deploy\n-- syzygy:depends none"
            (directory / f"R__{view}.sql").write_text(f"{marker}\nDROP VIEW IF EXISTS {view};\nCREATE VIEW {view} AS SELECT {text} AS n;")
        self.releases.append(release)
        self.log.append(str(release))
        return release

    def run(self, release: Release, command: str, region: str = "eu", code: int | None = 0, **env: str) -> Ended:
        ended = self.shop.run(region, release.name, *shlex.split(command), **env)
        self.log.append(f"{region} {release.name}$ {command} {env or ''}\n{ended.out}{ended.err}")
        self.require(code in (None, ended.code), f"exit {ended.code}, expected {code}")
        return ended

    def deploy(self, release: Release, region: str = "eu", answer: str = "") -> int:
        """Runs the printed command with that answer until no question is left. Returns the number of questions."""
        before = self.texts() if answer else {}
        ended = self.run(release, "migrate --pre-deploy", region, None)
        questions = 0
        while ended.code == 65 and answer and questions < len(VIEWS):
            self.expect(before)
            run, skip = re.findall(r"syzygy (migrate .*)", ended.err.replace("$DATABASE_URL", self.shop.site.database))
            ended = self.run(release, run if answer == "run" else skip, region, None)
            questions += 1
        self.require(ended.code == 0, f"exit {ended.code}")
        self.deployed[region] = release
        return questions

    def finish(self, release: Release) -> None:
        for region in ("eu", "us"):
            self.deploy(release, region)
            self.run(release, "migrate --post-deploy --deployed", region)

    def declare(self, release: Release, scope: str = "--applied") -> None:
        self.run(release, f"presence compatible {release.name} {scope} --reason unused")

    def accepts(self, release: Release, commands: tuple[str, ...] = ("wait --pre-deploy --timeout 5s", "can-deploy")) -> None:
        for command in commands:
            for without_database in ({}, {"DATABASE_URL": ""}):
                self.run(release, command, SYZYGY_DIR="migrations", **without_database)

    def sql(self, text: str) -> list[tuple]:
        with closing(sqlite3.connect(self.shop.site.path("target.db"), isolation_level=None)) as database:
            return database.execute(text).fetchall()

    def texts(self) -> dict[str, int]:
        return {view: self.sql(f"SELECT n FROM {view}")[0][0] for view in VIEWS}

    def expect(self, texts: dict[str, int]) -> None:
        self.require(self.texts() == texts, f"the database has {self.texts()}, expected {texts}")

    def require(self, condition: bool, problem: str) -> None:
        assert condition, "\n".join([*self.log, problem])


class Scenarios(CliTest):
    def setUp(self) -> None:
        super().setUp()
        self.project = Project(self.site())
        self.v1 = self.project.release()
        self.project.finish(self.v1)

    def shipped(self, base: Release, versions: tuple[int, ...] = (), **texts: int) -> Release:
        release = self.project.release(base, versions, **texts)
        self.project.deploy(release)
        return release

    def test_the_old_release_starts_and_an_unmigrated_one_waits(self) -> None:
        v2 = self.shipped(self.v1, fees=2)
        self.project.deploy(v2, "us")  # reports the history again
        self.project.accepts(self.v1)
        self.project.accepts(self.v1, ("run --timeout 5s -- true",))
        self.project.run(v2, "can-deploy --release v1", DATABASE_URL="")
        v3 = self.project.release(v2, fees=3)
        self.project.run(v3, "run --timeout 300ms -- true", code=81)
        self.project.run(v3, "run --timeout 300ms --dir migrations -- true", code=81, DATABASE_URL="")

    def test_flyway_sees_a_deferred_text_to_which_the_file_returns(self) -> None:
        last = "SELECT checksum FROM flyway_schema_history WHERE script = 'R__fees.sql' ORDER BY installed_rank DESC LIMIT 1"
        v2 = self.shipped(self.v1, fees=LATE)
        deferred = self.project.sql(last)
        v3 = self.shipped(v2, (1, 2), fees=3)
        self.assertNotEqual(self.project.sql(last), deferred)
        v4 = self.shipped(v3, (1, 2, 3), fees=LATE)
        self.assertEqual(self.project.sql(last), deferred)
        self.project.finish(v4)
        self.assertEqual(self.project.sql(last), deferred)
        self.project.run(v3, "migrate --post-deploy")

    def test_a_history_that_is_longer_than_the_daemon_keeps(self) -> None:
        v2 = self.shipped(self.v1, tuple(range(1, 270)))
        self.project.accepts(self.shipped(v2, fees=2))
        self.project.accepts(v2)

    def test_a_hotfix_runs_its_edit_but_not_its_other_superseded_texts(self) -> None:
        v2 = self.shipped(self.v1, (1, 2), fees=2, totals=2)
        hotfix = self.project.release(self.v1, fees=3)
        self.assertIn("lacks the applied migration 2", self.project.run(hotfix, "migrate --pre-deploy --plan", code=65).err)
        self.project.run(hotfix, "migrate --pre-deploy --repeatable run", "us")
        self.project.finish(v2)
        self.project.expect({"fees": 3, "totals": 2})
        # The main branch has not merged the hotfix.
        self.project.run(self.project.release(v2), "migrate --pre-deploy", code=65)

    def test_a_hotfix_edits_a_file_that_no_release_has_changed(self) -> None:
        self.shipped(self.v1, (1, 2), fees=2)
        self.shipped(self.v1, (1, 3), totals=2)
        self.project.expect({"fees": 2, "totals": 2})

    def test_a_hotfix_in_a_region_that_is_behind_asks(self) -> None:
        v2 = self.shipped(self.v1, fees=2)
        hotfix = self.project.release(self.v1, fees=3)
        self.assertEqual(self.project.deploy(hotfix, "us", "skip"), 1)
        self.project.accepts(hotfix)
        self.project.finish(hotfix)
        self.project.expect(v2.texts)

    def test_a_hotfix_after_a_rollback_asks(self) -> None:
        v2 = self.shipped(self.v1, fees=2)
        self.project.finish(v2)
        self.project.deploy(self.v1)
        self.assertEqual(self.project.deploy(self.project.release(self.v1, fees=3), answer="skip"), 1)
        self.project.expect(v2.texts)

    def test_a_version_shows_the_release_after_a_rollback_to_be_newer(self) -> None:
        v2 = self.shipped(self.v1, (1, 2), fees=2)
        self.project.deploy(self.v1)
        self.project.expect(self.shipped(v2, fees=3).texts)

    def test_a_deliberate_return_is_not_taken_for_the_newer_text(self) -> None:
        v2 = self.shipped(self.v1, (1, 2), fees=2)
        for flags in ("--pre-deploy --repeatable R__fees.sql=run", "--quorum 1"):
            self.project.run(self.v1, f"migrate {flags}")
            self.project.expect(self.v1.texts)
            self.assertEqual(self.project.deploy(v2, answer="run"), 1)
            self.project.expect(v2.texts)

    def test_a_revert_under_a_reused_name_or_none_is_not_skipped(self) -> None:
        v2 = self.project.release(self.v1, fees=2)
        for name in ("latest", ""):
            for release in (self.v1, v2):
                self.project.run(release, "migrate --pre-deploy --repeatable run", SYZYGY_RELEASE=name)
            self.project.run(self.v1, "migrate --pre-deploy", code=65, SYZYGY_RELEASE=name)

    def test_deleted_files_do_not_make_a_release_older(self) -> None:
        v2 = self.shipped(self.v1, (1, 2, 3, 4), fees=2)
        squashed = self.shipped(v2, (2, 3, 4), fees=3)
        with_gap = self.shipped(self.shipped(squashed, (2, 4)), fees=4)
        self.assertEqual(self.project.deploy(self.project.release(with_gap, fees=1), answer="run"), 1)
        self.project.expect(self.v1.texts)

    def test_a_post_deploy_text_that_was_overtaken_never_runs(self) -> None:
        v2 = self.shipped(self.v1, fees=LATE)
        v3 = self.shipped(v2, fees=LATE + 1)
        self.project.finish(v3)
        for release in (self.v1, v2):
            self.project.run(release, "can-deploy --dir migrations", code=65)
            self.project.declare(release)
        self.project.accepts(self.v1)
        self.project.finish(v2)
        self.project.expect(v3.texts)

    def test_post_deploy_runs_a_reverted_text_without_the_flag(self) -> None:
        v2, v3, revert = (self.project.release(self.v1, fees=text) for text in (LATE, 2, LATE))
        self.project.finish(v2)
        self.project.finish(v3)
        self.assertIn("skipping", self.project.run(revert, "migrate --post-deploy --deployed").err)
        self.assertEqual(self.project.deploy(revert, answer="run"), 1)
        self.project.expect(v3.texts)
        self.project.finish(revert)
        self.project.expect(revert.texts)

    def test_a_text_that_flyway_replaced_before_the_adoption(self) -> None:
        v2 = self.shipped(self.v1, fees=2)
        for (table,) in self.project.sql("SELECT name FROM sqlite_master WHERE type = 'table' AND name LIKE '%syzygy%'"):
            self.project.sql(f"DROP TABLE {table}")
        self.project.run(v2, "history adopt")
        self.project.run(self.v1, "wait --pre-deploy --timeout 5s")
        self.assertIn("was applied earlier", self.project.run(self.v1, "migrate --pre-deploy --plan", code=65).err)

    def test_a_rollback_leaves_the_history_as_it_is(self) -> None:
        self.shipped(self.v1, fees=2)
        command = f"history --output json --database {self.project.shop.site.database}"
        before = json.loads(self.project.run(self.v1, command).out)
        self.project.finish(self.v1)
        self.assertEqual(json.loads(self.project.run(self.v1, command).out), before)

    def test_a_forward_release_has_the_plan_hash_of_version_0_4_0(self) -> None:
        project = Project(self.site(target="forward"))
        project.deploy(project.release())
        project.deploy(project.release(fees=2))
        plan = project.run(project.release(versions=(1, 2), fees=3, totals=2), "migrate --pre-deploy --plan --output json")
        self.assertEqual(json.loads(plan.out)["plan_hash"], "32401e32428009886b86577749b524e7ab1c486c1af1df143148856520949e12")

    def test_invalid_answers(self) -> None:
        self.project.run(self.v1, "migrate --pre-deploy --repeatable rerun", code=2)
        self.project.run(self.v1, "migrate --repeatable skip", code=2)
        self.project.run(self.v1, "migrate --pre-deploy --repeatable R__fee=run", code=65)
        self.project.shop.configure("v1", repeatable="run")
        self.project.run(self.v1, "migrate --pre-deploy", code=2)


class Team:
    """Knows what each release is meant to be. Whatever it deploys, the database must have the texts of the main branch."""

    def __init__(self, project: Project, seed: int) -> None:
        self.project = project
        self.random = random.Random(seed)
        self.main = [project.release()]
        project.finish(self.main[0])
        project.run(self.main[0], "presence compatible v* --always --reason 'every text has the same column'")

    def act(self) -> None:
        action = self.random.choice((self.forward, self.forward, self.roll_back, self.revert, self.hotfix))
        self.project.log.append(f"--- {action.__name__}")
        action()
        self.project.run(self.any_release(), "migrate --post-deploy", self.any_region())  # a scheduled run
        self.project.expect(self.main[-1].texts)
        self.project.accepts(self.any_release())

    def forward(self) -> None:
        views = self.random.sample(VIEWS, self.random.randint(0, 2))
        self.merge({view: self.new_text() for view in views}, answer="run" if set(views) & set(self.rolled_back("eu")) else "")

    def rolled_back(self, region: str) -> list[str]:
        """The views whose edit may be a hotfix of what the region runs, although it has every versioned migration."""
        running, head = self.project.deployed[region], self.main[-1]
        return [view for view in VIEWS if running.versions == head.versions and running.texts[view] != head.texts[view]]

    def revert(self) -> None:
        view = self.random.choice(VIEWS)
        self.merge({view: self.random.choice(self.main).texts[view]}, answer="run")

    def merge(self, texts: dict[str, int], answer: str) -> None:
        head = self.main[-1]
        added = (head.versions[-1] + 1,) if self.random.random() < 0.4 else ()
        self.main.append(self.project.release(head, head.versions + added, **texts))
        self.project.deploy(self.main[-1], "eu", answer)
        if self.random.random() < 0.5 or any(text >= LATE for text in texts.values()):
            self.project.finish(self.main[-1])

    def roll_back(self) -> None:
        release, region = self.any_release(), self.any_region()
        self.project.deploy(release, region)
        self.project.run(release, "migrate --post-deploy --deployed", region)

    def hotfix(self) -> None:
        """With the same versioned migrations as the main branch, an edit could not be told from the next release."""
        base, head = self.random.choice(self.main), self.main[-1]
        is_behind = base.versions != head.versions
        changed = [view for view in VIEWS if is_behind and base.texts[view] != head.texts[view]]
        edits = {view: self.new_text() for view in changed if self.random.random() < 0.5}
        questions = self.project.deploy(self.project.release(base, **edits), self.any_region(), "skip")
        self.project.require(not is_behind or questions == len(edits), f"{questions} questions about {len(edits)} edits")

    def new_text(self) -> int:
        return len(self.project.releases) + 1 + (LATE if self.random.random() < 0.25 else 0)

    def any_release(self) -> Release:
        return self.random.choice(self.project.releases)

    def any_region(self) -> str:
        return self.random.choice(("eu", "us"))


class RandomSequences(CliTest):
    def test_the_database_has_the_texts_of_the_main_branch(self) -> None:
        for seed in range(SEED, SEED + SEQUENCES):
            with self.subTest(SYZYGY_SEED=seed):
                team = Team(Project(self.site()), seed)
                for _ in range(16):
                    team.act()
