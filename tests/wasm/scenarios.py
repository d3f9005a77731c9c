"""The scenarios on which the packages must equal the native program."""

import json
from dataclasses import replace
from pathlib import Path

from ..corpus.formats import index_files, read_migrations
from ..corpus.projects import Project, read_files
from ..e2e.split_oracle.cases import generate_case
from .scenario import ROOT, Scenario, text

DIRECTORY = "db/my migrations"
_CONFIGURATION = f'dir = "{DIRECTORY}"\nsteps_files = true\n'
_BRANCH_MIGRATIONS = 5  # of a public project, the last ones
_ORDERS = "CREATE TABLE orders (id bigint PRIMARY KEY, note text, total integer);\n"


def generated(seed: int, number: int) -> Scenario:
    """A case of the split oracle. Each is split, and either checked afterwards or given to another command first."""
    case = generate_case(seed, number)
    file = f"{DIRECTORY}/0002_change.sql"
    split = ["split", file, "--bridge-renames", "--allow-triggers", *(["--stage", case.stage] if number % 3 else [])]
    first = [
        ["check"],
        ["lint", "--quality"],
        ["plan", "--pre-deploy", "--since", "main", "--output", "json"],
        [*split, "--diff"],
        ["lint", file, "--output", "sarif"],
        ["check", "--strict", "--output", "markdown"],
        [*split, "--organize", "--diff"],
    ]
    configuration = _CONFIGURATION if number % 11 > 2 else _CONFIGURATION.replace("true", "false")
    return Scenario(
        f"case {number} of seed {seed}",
        {"syzygy.toml": configuration, f"{DIRECTORY}/0001_setup.sql": case.setup},
        {file: case.change.sql},
        [split, ["check", "--output", "json"]] if number % 2 else [first[number % len(first)], split],
        crlf=number % 5 == 0,
    )


def public(project: Project, clones: Path | None) -> Scenario:
    """The project's last migrations, as a branch."""
    files = read_files(project, clones)
    migrations = read_migrations(project.format, files, project.placeholders)
    earlier = migrations[:-_BRANCH_MIGRATIONS]
    added = {name for migration in migrations[len(earlier) :] for name in migration.files}
    merged = {name: content for name, content in files.items() if name not in added} | index_files(files, earlier)
    settings = {"dir": "migrations", "format": project.format, "dialect": project.dialect, "steps_files": True}
    if project.placeholders:
        settings["placeholder"] = [f"{name}={value}" for name, value in project.placeholders.items()]
    configuration = "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())

    def in_directory(some: dict[str, bytes]) -> dict[str, str]:
        return {f"migrations/{name}": text(content) for name, content in some.items()}

    commands = [
        ["lint", "--quality", "--output", "json"],
        ["check"],
        ["split", "--since", "main", "--bridge-renames", "--allow-triggers", "--stage", "post_deploy"],
        ["plan", "--output", "json"],
    ]
    return Scenario(project.name, {"syzygy.toml": configuration, **in_directory(merged)}, in_directory(files), commands)


def _with_change(name: str, sql: str, *commands: list[str], setup: str = _ORDERS, settings: str = "") -> Scenario:
    merged = {"syzygy.toml": _CONFIGURATION + settings, f"{DIRECTORY}/0001_orders.sql": setup}
    return Scenario(name, merged, {f"{DIRECTORY}/0002_change.sql": sql}, list(commands))


def written_by_hand() -> list[Scenario]:
    file = f"{DIRECTORY}/0002_change.sql"
    daily = _with_change(
        "every command",
        "-- syzygy:ignore dropped-data because it is unused\n"
        "ALTER TABLE orders DROP COLUMN note, ADD COLUMN größe integer NOT NULL;\nCREATE INDEX ON orders (total);\n",
        ["check"],
        ["lint", f"{ROOT}/{DIRECTORY}", "--output", "gitlab"],
        ["lint", f"--dir={DIRECTORY}", "--write-baseline", "baseline.json"],
        ["lint", "--baseline", "baseline.json", "--output", "junit"],
        ["split", file, "--default", "größe=length(E'a\\\\b')"],
        ["check", f"{ROOT}/{DIRECTORY}"],
        ["plan", DIRECTORY, "--output", "json"],
        ["new", "add_email"],
        ["explain", "create-index"],
    )
    withdrawn = Scenario("withdraw", daily.merged | daily.branch, {}, [["withdraw", "0002", "--reason", "see docs\\why"], ["check"]])
    sqlite = _with_change(
        "SQLite",
        "-- syzygy:ignore dropped-data because it is unused\n"
        "ALTER TABLE orders DROP COLUMN note;\nALTER TABLE orders ADD COLUMN size integer NOT NULL DEFAULT 0;\n",
        ["lint"],
        ["split", file],
        ["check"],
        setup=_ORDERS + "CREATE VIRTUAL TABLE search USING fts5(note);\nINSERT INTO orders VALUES (random(), datetime('now'), 1);\n",
        settings='dialect = "sqlite"\n',
    )
    mistakes = _with_change(
        "mistakes",
        "ALTER TABLE orders DORP note;\nDO $$ BEGIN IF THEN END $$;\n",
        ["lint"],
        ["split", file],
        ["split", "missing.sql"],
        ["lint", "syzygy.toml/below"],
        ["lint", "--write-baseline", "missing/baseline.json"],
        ["check", "--base", "missing"],
        ["check", "--config", file],
        ["check", "--unknown", "--output", "json"],
        ["split", "--help"],
    )
    return [
        daily,
        replace(daily, name="every command, with CRLF", crlf=True),
        _with_change("the whole branch", "ALTER TABLE orders RENAME COLUMN note TO remark;\n", ["split"], ["split"]),
        withdrawn,
        sqlite,
        mistakes,
        Scenario("a new project", {}, {}, [["init"], ["new", "create_orders"], ["check"], ["init"]]),
        Scenario("an existing project", {f"{DIRECTORY}/0001_orders.sql": _ORDERS}, {}, [["init", "--dir", DIRECTORY], ["plan"]]),
        _with_change("not UTF-8", "SELECT '\udce9';\n", ["lint"]),
        _with_change("the deepest statement", "SELECT 1" + "+1" * 500_000 + ";\n", ["lint"]),
    ]
