"""A team whose application reads a view in an R__ file. It rolls back past post-deploy migrations, and loses its daemon meanwhile.

Whenever a command accepts a release, that release's query must work.
"""

import hashlib
import re
from pathlib import Path

from . import advice
from .environment import Environment, Mishap, Region, World
from .recipes import Recipe, Result
from .repository import Migration, Release, Repository
from .team import Team

JUDGED = 4  # how many releases back a question or a rollback reaches
WITH_DATABASE = 'syzygy can-deploy --dir migrations --database "$DATABASE_URL"'


class FlywayRepository(Repository):
    """Here `parcels` is a view of the table `stock`."""

    def create_parcels(self) -> None:
        self._versions = self._texts = 0
        self.new_migration("stock", "CREATE TABLE stock (id int);\nINSERT INTO stock VALUES (1);")
        self.define_view([], "pre_deploy")

    def new_migration(self, name: str, statement: str) -> Path:
        self._versions += 1
        file = self.path / f"migrations/V{self._versions}__{name}.sql"
        file.write_text(f"{statement}\n")
        return file

    def define_view(self, columns: list[str], stage: str) -> None:
        self._texts += 1
        query = f"SELECT {', '.join(['id', *columns])}, {self._texts} AS revision FROM stock"
        text = f"-- syzygy:stage {stage}\nDROP VIEW IF EXISTS parcels;\nCREATE VIEW parcels AS {query};"
        (self.path / "migrations/R__parcels.sql").write_text(text)

    def migrations_in(self, tree: str) -> list[Migration]:
        versions = [Migration(id, name, blob) for blob, id, name in re.findall(r"(\w+)\tmigrations/V(\d+)__(\w+)\.sql", tree)]
        blob = re.search(r"(\w+)\tmigrations/R__", tree)[1]
        checksum = hashlib.sha256(self.git("cat-file", "blob", blob).encode()).hexdigest()
        return [*versions, Migration(f"R__parcels@{checksum[:12]}", "parcels", blob)]


class FlywayTeam(Team):
    repository_class = FlywayRepository
    weights = {"merge": 4, "narrow_view": 3, "drop_hidden_column": 2, "change_code": 1, "rollback": 5, "rollback_in_outage": 1}

    def __init__(self, world: World, recipes: list[Recipe], seed: int) -> None:
        super().__init__(world, recipes, seed)
        self.shown: list[str] = []  # the columns of the view on main, besides id
        self.hidden: list[str] = []  # the other columns of the table
        self.shipped = [self.latest]
        self.refused_in: set[str] = set()  # the regions whose last job was a refused rollback

    def happen(self, event: str) -> None:
        super().happen(event)
        for release in self.shipped[-JUDGED:]:
            self.ask(release, WITH_DATABASE)
        release = self.random.choice(self.shipped)
        self.ask(release, "DATABASE_URL= syzygy can-deploy " + self.random.choice(("--dir migrations", f"--release {release.commit}")))

    def job(self, environment: Environment, region: Region, release: Release, mishap: Mishap = Mishap.NONE) -> Result:
        """Even after a refused rollback, the region's next edit of the view may be a hotfix, so `migrate` asks."""
        result = super().job(environment, region, release, mishap)
        answer = re.search(r"syzygy migrate --pre-deploy --repeatable \w+=run .*", result.output)
        if answer and region.name in self.refused_in and release == self.latest:
            advice.run_as_printed(environment, release, answer[0])
            result = super().job(environment, region, release, mishap)
        if result.passed:
            self.refused_in.discard(region.name)
        return result

    def release_main(self, subject: str) -> None:
        """The previous release is finished first, or a pre-deploy edit of the view would contain its pending removal."""
        self.catch_up()
        self.repository.commit(subject)
        self.ship()
        self.shipped.append(self.latest)
        if self.random.random() < 0.6:
            self.catch_up()

    def ask(self, release: Release, command: str) -> str:
        """Returns the refusal, if there is one."""
        done = self.production.shell(release, command, SYZYGY_REGION="eu", SYZYGY_RELEASE=release.commit)
        said = done.out + done.err
        self.world.log(f"  {release}$ {command}\n    {said.strip()}")
        assert done.code in (0, 65) or "does not know which migrations release" in said, f"exit {done.code}: {said}"
        if done.code == 0 and (command == WITH_DATABASE or "Not checked" not in said):
            error = self.production.query_error(release)
            assert not error, f"`{command}` accepts {release}, whose query fails: {error}"
            self.happened["verified answer"] += 1
        return said if done.code else ""

    def roll_back_to(self, release: Release) -> None:
        """The operator declares a refused release compatible if its query works."""
        region = self.random.choice(self.production.regions)
        followed = set()
        while "lacks post-deploy" in (refusal := self.ask(release, WITH_DATABASE)):
            if self.production.query_error(release):
                assert not self.job(self.production, region, release).passed, f"{release} was deployed, although its query fails"
                self.refused_in.add(region.name)
                self.happened["refused rollback"] += 1
                return
            command = re.search(r"syzygy presence compatible .*", refusal)[0]
            assert command not in followed, f"{command} does not help"
            followed.add(command)
            advice.run_as_printed(self.production, release, command)
            self.happened["declaration"] += 1
        self.pipeline(self.production, release, [region])

    def start_recent_releases(self, environment: Environment) -> None:
        for release in self.shipped[-2 * JUDGED :]:
            self.ask(release, f"syzygy run --database {environment.grant_reader()} --start-within 200ms -- true")

    # Events

    def merge(self) -> None:
        """Adds three columns: one that the application reads, one that only the view has, and one that only the table has."""
        used, unused, hidden = added = [f"c{next(self._numbers)}" for _ in range(3)]
        self.repository.new_migration("add_columns", "\n".join(f"ALTER TABLE stock ADD COLUMN {column} int;" for column in added))
        self.shown += [used, unused]
        self.hidden.append(hidden)
        self.repository.use(used)
        self.repository.define_view(self.shown, "pre_deploy")
        self.release_main("Add columns")

    def narrow_view(self, is_used: bool = True):
        columns = [column for column in self.shown if (column in self.latest.columns) == is_used]
        if not columns:
            return False
        self.shown.remove(column := self.random.choice(columns))
        self.hidden.append(column)
        if is_used:
            self.repository.stop_using(column)
        self.repository.define_view(self.shown, "post_deploy")
        self.release_main("Remove a column from the view")

    def drop_hidden_column(self):
        if not self.hidden:
            return False
        self.hidden.remove(column := self.random.choice(self.hidden))
        declaration = "-- syzygy:ignore dropped-data because it is unused"
        self.repository.new_migration(f"drop_{column}", f"{declaration}\nALTER TABLE stock DROP COLUMN {column};")
        self.release_main("Drop a column")

    def change_code(self) -> None:
        """Two releases then have the same migrations."""
        self.release_main("Change the application")

    def rollback(self) -> None:
        self.roll_back_to(self.random.choice(self.shipped[-JUDGED:-1]))

    def rollback_in_outage(self):
        """A region returns to a release that survives a post-deploy text, a drop, and perhaps a later edit. Then the daemon stops."""
        before = self.latest
        if self.narrow_view(is_used=False) is False:
            return False
        self.drop_hidden_column()
        if self.random.random() < 0.5:
            self.merge()
        self.catch_up()
        self.roll_back_to(before)
        self.outages.stop_daemon(self.production, meanwhile=self.start_recent_releases)
