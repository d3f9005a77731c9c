"""The team. Each episode ships one migration with one disturbance, and ends with the comparison."""

import itertools
import random
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory
from . import changes
from .advice import EXIT_REFUSED, DeadEnd, follow
from .changes import ANY, BESIDE, STAGED, Change, Column, Kind
from .project import Project
from .replay import Replay
from .tool import Tool

CHECK = "syzygy check --base main"
MIGRATE = "syzygy migrate --local"
PRE_DEPLOY = f"{MIGRATE} --pre-deploy"
COLUMNS_MIN = 3
KILL_STATEMENTS_MAX = 8

# The methods of Team. A passing disturbance leaves the migration half finished, so it can precede any other.
EARLY = ("rebase", "rebase_on_squash", "withdraw_earlier", "tool_first", "kill")
PASSING = ("overtake", "restore", "tool_between")
DISTURBANCES = (*EARLY, *PASSING, "correct", "withdraw", "squash", "copy")


class Migration(NamedTuple):
    number: int
    column: Column  # as old code knows it
    change: Change

    @property
    def path(self) -> str:
        return f"migrations/{self.number:04}_change.sql"


class Team:
    def __init__(self, project: Project, tool: Tool, seed: int) -> None:
        self._project, self._tool, self._random = project, tool, random.Random(seed)
        self._replay = Replay(project)
        self._numbers, self._names = itertools.count(2), itertools.count(1)
        self.happened: Counter[str] = Counter()
        self._replay.migrations[1] = changes.FIRST
        (project.dir / "0001_items.sql").write_text(Change(changes.FIRST).file())
        project.commit()
        project.must(MIGRATE)

    def play(self, episodes: int) -> None:
        """Every disturbance occurs once before any occurs again."""
        deck: list[str] = []
        for number in range(1, episodes + 1):
            deck = deck or self._random.sample(DISTURBANCES, len(DISTURBANCES))
            name = deck.pop()
            self._project.log(f"episode {number}: {name}")
            if len(self._replay.columns()) < COLUMNS_MIN:
                self._ship([changes.add])
            if name in EARLY:
                getattr(self, name)()
            else:
                self._disturb(name)
            self._follow(MIGRATE)
            self._replay.compare()

    # --- Before and during the pre-deploy stage

    def rebase(self) -> None:
        """A colleague's change of the same column is merged first."""
        number = next(self._numbers)
        mine = self._develop(self._draft([changes.widen, *STAGED]), "mine")
        theirs = self._draft(BESIDE, mine.column, number, then=mine)
        self._project.must("git switch -q main")
        self._merge(self._develop(theirs))
        self._follow(MIGRATE)
        self._project.must(f"git switch -q mine && git {self._random.choice(['rebase -q', 'merge -q --no-edit'])} main")
        self._merge(mine, "mine")
        self._deploy(mine)

    def rebase_on_squash(self) -> None:
        self._ship([changes.add])  # a squash replaces at least two migrations
        number = next(self._numbers)
        mine = self._develop(self._draft(STAGED), "mine")
        self._project.must("git switch -q main")
        self._project.must(self._write_squash(number))
        self._merge_branch("squash")
        self._project.must("git switch -q mine && git rebase -q main")
        self._merge(mine, "mine")
        self._deploy(mine)

    def withdraw_earlier(self) -> None:
        """Two changes of one column are merged, and the first is withdrawn before either is deployed."""
        first = self._merge(self._develop(self._draft([changes.index, changes.check, changes.toggle_null])))
        second = self._merge(self._develop(self._draft([changes.widen, changes.convert, changes.rename], first.column)))
        self._project.must(f"git switch -qc topic && rm {first.path}")
        del self._replay.migrations[first.number]
        self._merge_branch("topic")
        self._deploy(second)

    def tool_first(self) -> None:
        """The tool applies the original, or reverts a migration whose steps have run."""
        migration = self._merge(self._develop(self._draft(ANY)))
        if migration.change.down and self._random.random() < 0.5:
            self._follow(MIGRATE)
            self._tool.down(self._project)
        else:
            self._tool.up(self._project)

    def kill(self) -> None:
        migration = self._merge(self._develop(self._draft([changes.index, changes.widen, *STAGED])))
        self._kill(PRE_DEPLOY)
        self._deploy(migration)
        self._kill(MIGRATE)

    # --- Between the stages. Each returns whether the migration is still as it was.

    def correct(self, migration: Migration) -> bool:
        """If the steps can be neither kept nor taken back, the team drops the correction."""
        kept = Change(migration.change.up.splitlines(keepends=True)[0])
        other = self._draft(ANY, migration.column, migration.number).change
        change = kept if kept.up != migration.change.up and self._random.random() < 0.5 else other
        later = [sql for number, sql in sorted(self._replay.migrations.items()) if number > migration.number]
        if not self._replay.run(change.up, *later, before=migration.number):
            return True
        self._project.must("git switch -qc topic")
        (self._project.root / migration.path).write_text(change.file())
        return not self._amend(migration, change.up)

    def withdraw(self, migration: Migration) -> bool:
        later = [sql for number, sql in sorted(self._replay.migrations.items()) if number > migration.number]
        if not self._replay.run(*later, before=migration.number):
            return True
        self._project.must(f"git switch -qc topic && rm {migration.path}")
        return not self._amend(migration, "")

    def overtake(self, migration: Migration) -> bool:
        """The next release's pre-deploy migration is applied meanwhile."""
        self._merge(self._develop(self._draft([changes.add])))
        self._follow(PRE_DEPLOY)
        return True

    def squash(self, migration: Migration) -> bool:
        mark = self._write_squash(next(self._numbers))
        for command in (mark, MIGRATE):
            self._refused(command, "half finished")
        self._project.must("git switch -q main")
        self._follow(MIGRATE)
        self._project.must(f"git switch -q squash && {mark}")
        self._merge_branch("squash")
        return False

    def restore(self, migration: Migration) -> bool:
        dump = self._project.dump()
        self._follow(MIGRATE)
        self._project.drop_database(self._project.restore(dump))
        return True

    def copy(self, migration: Migration) -> bool:
        """A copy without Syzygy's schema can be adopted only once the migration is finished."""
        production = self._project.restore(self._project.dump("--exclude-schema=syzygy*"))
        self._refused(f"syzygy history adopt --at {self._project.last_migration()}", "half finished")
        self._project.drop_database(self._project.database)
        self._project.database = production
        self._follow(MIGRATE)
        self._project.drop_database(self._project.restore(self._project.dump("--exclude-schema=syzygy*")))
        return False

    def tool_between(self, migration: Migration) -> bool:
        self._tool.up(self._project)
        return True

    def _disturb(self, last: str) -> None:
        migration = self._merge(self._develop(self._draft(STAGED)))
        self._deploy(migration)
        for name in [*self._random.sample(PASSING, self._random.choice([0, 1, 1, 2])), last]:
            self._project.log(f" between the stages: {name}")
            if not getattr(self, name)(migration):
                return
            self._write(migration)

    # --- The team's routine

    def _draft(self, kinds: Sequence[Kind], column: Column | None = None, number: int = 0, then: Migration | None = None) -> Migration:
        """A change that a plain replay accepts, also before `then`."""
        number = number or next(self._numbers)
        columns = [one for one in self._replay.columns(number) if column is None or one.name == column.name]
        choices = list(itertools.product(kinds, columns))
        for kind, chosen in self._random.sample(choices, len(choices)):
            change = kind(chosen, next(self._names))
            if change and self._replay.run(change.up, then.change.up if then else "", before=number):
                return Migration(number, chosen, change)
        raise AssertionError("the team has run out of changes")

    def _develop(self, migration: Migration, branch: str = "topic") -> Migration:
        self._project.log(f" {migration.path}: {migration.change.up.strip()}")
        self._project.must(f"git switch -qc {branch}")
        (self._project.root / migration.path).write_text(migration.change.file())
        self._follow(f"syzygy split {migration.path}")
        self._project.commit()
        return migration

    def _merge(self, migration: Migration, branch: str = "topic") -> Migration:
        self._merge_branch(branch)
        self._replay.migrations[migration.number] = migration.change.up
        return migration

    def _merge_branch(self, branch: str) -> None:
        self._project.must(f"git switch -q {branch}")
        self._follow(CHECK)
        self._project.commit()
        self._project.must(f"git switch -q main && git merge -q --ff-only {branch} && git branch -qd {branch}")

    def _ship(self, kinds: Sequence[Kind]) -> None:
        self._merge(self._develop(self._draft(kinds)))
        self._follow(MIGRATE)

    def _deploy(self, migration: Migration) -> None:
        self._follow(PRE_DEPLOY)
        self._write(migration)

    def _write(self, migration: Migration) -> None:
        """Old code writes the column that the migration changes."""
        write = f"UPDATE items SET {migration.column.name} = {self._random.randint(100, 999)} WHERE id = {self._random.randint(1, 5)}"
        self._project.log(f"  {write}")
        self._project.sql(write)
        self._replay.writes[migration.number].append(write)

    def _amend(self, migration: Migration, sql: str) -> bool:
        """The branch has edited or deleted the migration. It is merged once production has accepted it."""
        try:
            self._follow(CHECK)
            self._follow(PRE_DEPLOY)
        except DeadEnd as end:
            if not any(text in end.said for text in ("cannot be taken back", "Copy its SQL to a new migration")):
                raise
            self.happened["amendment dropped"] += 1
            self._project.must("git reset -q --hard && git clean -qfd && git switch -q main && git branch -qD topic")
            return False
        self._replay.migrations[migration.number] = sql
        self._merge_branch("topic")
        return True

    def _write_squash(self, number: int) -> str:
        """On a branch. Returns the command that records it."""
        self._project.must("git switch -qc squash")
        last = self._project.last_migration()
        for path in self._project.dir.iterdir():
            path.unlink()
        self._replay.run()
        dump = self._project.dump("--schema-only", database=self._replay.database)
        (self._project.dir / f"{number:04}_squash.sql").write_text(Change(dump).file())
        self._project.commit()
        return f"syzygy history mark-applied {number:04} --requires {last} --reason squash"

    def _kill(self, command: str) -> None:
        self.happened["killed"] += self._project.kill(command.split()[1:], self._random.randint(1, KILL_STATEMENTS_MAX))

    def _refused(self, command: str, reason: str) -> None:
        done = self._project.run(command)
        assert done.code == EXIT_REFUSED and reason in done.err, f"{command} should be refused with {reason!r}"

    def _follow(self, command: str) -> None:
        self.happened.update(f"advised {advised.split()[1]}" for advised in follow(self._project, command) if advised.startswith("syzygy"))


def play(postgres: Postgres, tool: Tool, seed: int, episodes: int, log: Callable[[str], None]) -> Counter[str]:
    """One team, from its first migration. Raises AssertionError if it is stuck, or if production differs from the replay."""
    with closing(ScratchDirectory("steps")) as scratch:
        team = Team(Project(Path(scratch.path), postgres, 1 + seed % 2, log), tool, seed)
        team.play(episodes)
        return team.happened
