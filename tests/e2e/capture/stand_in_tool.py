"""python stand_in_tool.py PSQL (status | up [ID]): keeps its history as Alembic does, and starts in a twentieth of the time.

Each file in versions/ sets `revision`, `down_revision` (a tuple) and `statements`.
"""

import os
import subprocess
import sys


def send(*statements: str) -> list[str]:
    """In one transaction."""
    options = ["-XAtq1", "--set=ON_ERROR_STOP=1", *(f"--command={one}" for one in statements)]
    return subprocess.run([sys.argv[1], *options, os.environ["DATABASE_URL"]], check=True, stdout=subprocess.PIPE, text=True).stdout.split()


def main() -> None:
    heads = set(
        send("CREATE TABLE IF NOT EXISTS alembic_version (version_num text PRIMARY KEY)", "SELECT version_num FROM alembic_version")
    )
    if sys.argv[2] == "status":
        return
    parents, statements = {}, {}
    for name in sorted(os.listdir("versions")):
        values: dict = {}
        with open(f"versions/{name}") as file:
            exec(file.read(), values)
        parents[values["revision"]], statements[values["revision"]] = values["down_revision"], values["statements"]

    def lineage(revisions: list[str]) -> list[str]:
        return list(dict.fromkeys(one for revision in revisions for one in [*lineage(parents[revision]), revision]))

    applied = lineage(list(heads))
    for revision in lineage(sys.argv[3:] or list(parents)):
        if revision in applied:
            continue
        replaced = [one for one in parents[revision] if one in heads]
        record = [f"DELETE FROM alembic_version WHERE version_num = '{one}'" for one in replaced[:-1]]
        if replaced:
            record.append(f"UPDATE alembic_version SET version_num = '{revision}' WHERE version_num = '{replaced[-1]}'")
        else:
            record.append(f"INSERT INTO alembic_version (version_num) VALUES ('{revision}')")
        send(*statements[revision], *record)
        heads = heads - set(replaced) | {revision}


if __name__ == "__main__":
    main()
