"""For each tool: how to generate a directory with awkward names that the tool accepts, and how to run the tool on it."""

import json
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from random import Random

from ..support import tools

_HERE = Path(__file__).parent
_TITLES = ("add_x", "Add_y", "add-z", "part_10", "part_9", "b.c", "it's", "v2 copy", "x.sql", "up")
_WORDS = _TITLES[:5]
# No tool may look for updates or report its use.
_OFFLINE = {
    "DO_NOT_TRACK": "1",
    "SUPABASE_TELEMETRY_DISABLED": "1",
    "SUPABASE_NO_UPDATE_NOTIFIER": "1",
    "ATLAS_NO_UPDATE_NOTIFIER": "1",
    "ATLAS_NO_ANON_TELEMETRY": "true",
    "REDGATE_DISABLE_TELEMETRY": "true",
}


def _numbers(random: Random, count: int) -> list[str]:
    """Distinct numbers of mixed widths, so that their order as text is not their order by value."""
    days = random.sample(range(20240101, 20240129), count)
    small = random.sample(range(1, 120), count)
    return [random.choice([f"{day}", f"{day}0930", f"{day}093000", f"{n}", f"{n:04}"]) for day, n in zip(days, small, strict=True)]


def _named(random: Random, numbers: Sequence[str], titles: Sequence[str] = _TITLES) -> list[str]:
    return list(dict.fromkeys(f"{number}_{random.choice(titles)}" for number in numbers))


def _with_twins(random: Random, numbers: Sequence[str]) -> list[str]:
    """Names of which several share a number."""
    return _named(random, [*numbers, *random.choices(numbers[:2], k=3)])


class Format:
    name: str  # for --format
    folder = "migrations"
    file = "{}.sql"
    header = ""
    certain = True  # Syzygy recognises the directory as this tool's without --format

    def names(self, random: Random, count: int) -> list[str]:
        return _named(random, _numbers(random, count))

    def ordinary_id(self, number: int) -> str:
        return f"{number:04}"

    def ordinary_name(self, number: int) -> str:
        return f"{self.ordinary_id(number)}_change"

    def command(self, directory: Path, url: str) -> list[str]:
        """Applies everything that is pending."""
        raise NotImplementedError

    def index(self, directory: Path, names: Sequence[str]) -> None:
        """Writes the files that the tool needs besides the migrations."""

    def environment(self) -> dict[str, str]:
        return {}

    def write(self, directory: Path, names: Sequence[str]) -> None:
        """Each migration appends its name to the table trail."""
        for name in names:
            path = directory / self.file.format(name)
            path.parent.mkdir(parents=True, exist_ok=True)
            literal = name.replace("'", "''")
            path.write_text(
                f"{self.header}-- syzygy:stage pre_deploy\n"
                "CREATE TABLE IF NOT EXISTS public.trail (n serial, name text);\n"
                f"INSERT INTO public.trail (name) VALUES ('{literal}');\n"
            )
        self.index(directory, names)

    def migrate(self, directory: Path, database: str) -> None:
        url = database.replace("postgresql://", "postgres://") + "?sslmode=disable"
        self.run(directory, self.command(directory, url), DATABASE_URL=url)

    def run(self, directory: Path, command: Sequence[str], **more: str) -> None:
        project = directory.parents[self.folder.count("/")]
        environment = {"PATH": f"{tools.tools()}:{os.environ['PATH']}", "HOME": str(project), **_OFFLINE, **self.environment(), **more}
        done = subprocess.run(command, env=environment, cwd=project, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300)
        if done.returncode != 0:
            raise AssertionError(f"{command} failed:\n{done.stdout[-3000:]}{done.stderr[-3000:]}")


class Goose(Format):
    name = "goose"
    header = "-- +goose Up\n"

    def command(self, directory: Path, url: str) -> list[str]:
        return ["goose", "-dir", str(directory), "postgres", url, "up"]


class GolangMigrate(Format):
    name = "golang-migrate"
    file = "{}.up.sql"
    certain = False

    def command(self, directory: Path, url: str) -> list[str]:
        return ["migrate", "-path", str(directory), "-database", url, "up"]


class Dbmate(Format):
    name = "dbmate"
    header = "-- migrate:up\n"

    def index(self, directory: Path, names: Sequence[str]) -> None:
        for name in names:
            with open(directory / self.file.format(name), "a") as file:
                file.write("-- migrate:down\n")

    def command(self, directory: Path, url: str) -> list[str]:
        return ["dbmate", "--url", url, "--migrations-dir", str(directory), "--no-dump-schema", "migrate"]


class SqlMigrate(Format):
    name = "sql-migrate"
    header = "-- +migrate Up\n"

    def names(self, random: Random, count: int) -> list[str]:
        return _with_twins(random, _numbers(random, count))

    def command(self, directory: Path, url: str) -> list[str]:
        (directory.parent / "dbconfig.yml").write_text(f"development:\n  dialect: postgres\n  datasource: {url}\n  dir: {directory}\n")
        return ["sql-migrate", "up"]


class Tern(Format):
    name = "tern"

    def names(self, random: Random, count: int) -> list[str]:
        return _named(random, [str(n).zfill(random.randint(1, 4)) for n in range(1, count + 5)])  # it allows no gaps

    def index(self, directory: Path, names: Sequence[str]) -> None:
        (directory / "tern.conf").touch()

    def command(self, directory: Path, url: str) -> list[str]:
        return ["tern", "migrate", "--conn-string", url, "--migrations", str(directory)]


class NodePgMigrate(Format):
    name = "node-pg-migrate"
    header = "-- Up Migration\n"

    def names(self, random: Random, count: int) -> list[str]:
        seconds = random.sample(range(60), count)  # after 2024-01-31 09:30 UTC
        names = _with_twins(random, [random.choice([f"{1706693400 + s}000", f"202401310930{s:02}000"]) for s in seconds])
        return [name.replace("'", "") for name in names]  # the tool does not quote the name in its own row

    def ordinary_id(self, number: int) -> str:
        return f"{1706693400000 + number}"

    def command(self, directory: Path, url: str) -> list[str]:
        return ["node-pg-migrate", "up", "--migrations-dir", str(directory)]


class Drizzle(Format):
    name = "drizzle"

    def names(self, random: Random, count: int) -> list[str]:
        names = [*_with_twins(random, [f"{n:04}" for n in range(count)]), "no_number"]
        random.shuffle(names)
        return names

    def index(self, directory: Path, names: Sequence[str]) -> None:
        entries = [{"idx": i, "version": "7", "when": 1750000000000 + i, "tag": name, "breakpoints": True} for i, name in enumerate(names)]
        (directory / "meta").mkdir(exist_ok=True)
        (directory / "meta/_journal.json").write_text(json.dumps({"version": "7", "dialect": "postgresql", "entries": entries}))
        (directory / "0001_left_by_a_merge.sql").write_text("DROP TABLE trail;\n")

    def environment(self) -> dict[str, str]:
        return {"NODE_PATH": tools.drizzle()}

    def command(self, directory: Path, url: str) -> list[str]:
        return ["node", str(_HERE / "drizzle.mjs"), str(directory), url]


class Prisma(Format):
    name = "prisma"
    file = "{}/migration.sql"

    def names(self, random: Random, count: int) -> list[str]:
        return [*_with_twins(random, _numbers(random, count)), "20240201_short", "20240201093000_long", "init", "Later"]

    def index(self, directory: Path, names: Sequence[str]) -> None:
        (directory / "migration_lock.toml").write_text('provider = "postgresql"\n')

    def environment(self) -> dict[str, str]:
        return {"NODE_PATH": tools.prisma()}

    def command(self, directory: Path, url: str) -> list[str]:
        return ["node", str(_HERE / "prisma.mjs"), str(directory), url]


class Supabase(Format):
    name = "supabase"
    folder = "supabase/migrations"

    def index(self, directory: Path, names: Sequence[str]) -> None:
        (directory.parent / "config.toml").write_text('project_id = "oracle"\n')
        (directory / "seed.sql").write_text("DROP TABLE trail;\n")

    def command(self, directory: Path, url: str) -> list[str]:
        return [tools.supabase(), "migration", "up", f"--remote={url}", "--yes"]


class Atlas(Format):
    name = "atlas"

    def names(self, random: Random, count: int) -> list[str]:
        return _named(random, _numbers(random, count), _WORDS)

    def index(self, directory: Path, names: Sequence[str]) -> None:
        self.run(directory, [tools.atlas(), "migrate", "hash", "--dir", f"file://{directory}"])

    def command(self, directory: Path, url: str) -> list[str]:
        return [tools.atlas(), "migrate", "apply", "--dir", f"file://{directory}", "--url", url]


class Flyway(Format):
    name = "flyway"
    certain = False

    def names(self, random: Random, count: int) -> list[str]:
        parts = ("", "", ".1", "_2", ".10", "_0_3")
        return [f"{random.choice(['', '', 'old/'])}V{n}{random.choice(parts)}__{random.choice(_TITLES)}" for n in _numbers(random, count)]

    def ordinary_name(self, number: int) -> str:
        return f"V{self.ordinary_id(number)}__change"

    def command(self, directory: Path, url: str) -> list[str]:
        address = url.split("@")[1]
        return [*tools.flyway(), str(_HERE / "FlywayMigrate.java"), str(directory), f"jdbc:postgresql://{address}"]


LIGHT = (Goose(), GolangMigrate(), Dbmate(), SqlMigrate(), Tern(), NodePgMigrate(), Drizzle())
HEAVY = (Prisma(), Supabase(), Atlas(), Flyway())


def chosen() -> list[Format]:
    names = os.environ.get("SYZYGY_FORMATS", "").split()
    return [one for one in LIGHT + HEAVY if one.name in names or "all" in names] if names else list(LIGHT)
