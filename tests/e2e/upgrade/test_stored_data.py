"""What each release has stored still opens: its stores, its histories and its kept copies. See fixtures/stored/README.md."""

import gzip
import json
import os
import re
import shutil
import sqlite3
import subprocess
import unittest
from collections import Counter
from contextlib import closing
from pathlib import Path

from ..support.daemon import Daemon, get_json
from ..support.postgres import administer
from ..support.processes import BOUND
from ..support.redis import Redis
from ..support.site import CliTest, Site, syzygy

STORED = Path(__file__).parents[1] / "fixtures/stored"
RELEASES = sorted(path.parent for path in STORED.glob("*/store"))
NEXT = "CREATE TABLE later (id integer);"
# The fields of a target that do not change as time passes.
LASTING = ("token", "pin", "gateMode", "gateReason", "paused", "standing", "standingAll", "opaqueApplied", "archived", "frozen")

# By release: the arguments of `dropped restore`, a query, and its rows afterwards.
RESTORES = {
    "0.3.0": [
        ("entry", "SELECT count(*), max(memo) FROM entry", [(5, "m5")]),
        ("person.mood --same-key", "SELECT DISTINCT mood::text FROM person", [("cross",)]),
        ("tag --into-existing", "SELECT count(*) FROM tag WHERE word = 'w' || id", [(300,)]),
    ],
    "0.4.0": [
        ("entry", "SELECT count(*), max(memo) FROM memos", [(5, "m5")]),
        ("parcel.note --same-key", "SELECT count(*) FROM parcel WHERE note = 'n' || id", [(300,)]),
    ],
    "0.5.0": [
        ("member", "SELECT count(*), max(login) FROM logins", [(5, "m5")]),
        ("team.active --same-key", "SELECT count(*) FROM team WHERE active = (id > 2)", [(9,)]),
    ],
    "0.6.0": [("0002", "SELECT count(*), (SELECT count(*) FROM post) FROM person WHERE bio ^@ 'say'", [(6, 6)])],
    "0.7.0": [
        ("0003", "SELECT title FROM note ORDER BY id", [("t1",), ("t2",)]),
        ("note.body --same-key", "SELECT body FROM note ORDER BY id", [("b1",), ("b2",)]),
    ],
    "0.8.0": [("0003", "SELECT name FROM label", [("a",)])],
}


def describe_target(daemon: Daemon, name: str, saved_events: int) -> dict:
    """It leaves out the events that follow the saved ones, such as the ends of leases."""
    url = f"{daemon.url}/v1/targets/{name}"
    target = get_json(url)["target"]
    events = get_json(f"{url}/events?pageSize={saved_events}")["events"]
    kinds = Counter(event["kind"].removeprefix("EVENT_KIND_") for event in events)
    return {field: target[field] for field in LASTING if field in target} | {"events": dict(kinds)}


class StoredData(CliTest):
    def exits(self, code: int, *arguments: str) -> None:
        ended = syzygy(*arguments)
        self.assertEqual(ended.code, code, ended.out + ended.err)

    def load(self, dump: Path) -> Site:
        site = self.site(postgres=True)
        psql = [self.postgres.program("psql"), "-Xq1", "-v", "ON_ERROR_STOP=1", "-f", str(dump), site.database]
        subprocess.run(psql, check=True, stdout=subprocess.DEVNULL, timeout=BOUND)
        return site

    def query(self, site: Site, statement: str, *values: str) -> list:
        with self.postgres.connect(site.database.rsplit("/", 1)[1]) as connection:
            cursor = connection.execute(statement, values or None)
            return cursor.fetchall() if cursor.description else []

    def sqlite_store(self, saved: Path) -> str:
        directory = Path(self.site().path("store"))
        directory.mkdir()
        (directory / "syzygy.db").write_bytes(gzip.decompress((saved / "sqlite.db.gz").read_bytes()))
        shutil.copyfile(saved / "sqlite.epoch", directory / "epoch")
        return f"sqlite:{directory}"

    def redis_store(self, saved: Path, redis: Redis) -> str:
        directory = self.site().path("redis")
        os.mkdir(directory)
        shutil.copyfile(saved / "redis.rdb", os.path.join(directory, "appendonly.aof"))  # that file may begin with a snapshot
        redis.put_back(directory)
        return redis.url

    def check_stores(self, kind: str, open_store) -> None:
        self.assertGreaterEqual(len(RELEASES), 10)
        for release in RELEASES:
            with self.subTest(release.name), closing(Daemon(store=open_store(release / "store"))) as daemon:
                expected = json.loads((release / "store/expected.json").read_text())
                self.assertEqual([target["name"] for target in get_json(f"{daemon.url}/v1/targets")["targets"]], list(expected[kind]))
                for name, target in expected[kind].items():
                    self.assertEqual(describe_target(daemon, name, sum(target["events"].values())), target, name)
                self.run_next_round(release, daemon, expected["next_round_of"])

    def run_next_round(self, release: Path, daemon: Daemon, target: str) -> None:
        """With the target's own database, if that was saved."""
        site = Site(daemon, target=target)
        self.addCleanup(site.close)
        if not (release / "sqlite").exists():
            self.exits(0, "exec", *site.common("eu-west", 1), "--plan-hash", "next", "--", "touch", site.path("ran"))
            self.assertTrue(os.path.exists(site.path("ran")))
            return
        with closing(sqlite3.connect(site.path("target.db"))) as database:
            database.executescript((release / "sqlite/database.sql").read_text())
        shutil.copytree(release / "sqlite/migrations", site.dir, dirs_exist_ok=True)
        site.write(m0099_later=NEXT)
        as_operator = ("--daemon", daemon.grpc, "--reason", "a test")
        self.exits(0, "target", "set", target, "--clear", *as_operator)  # its pin
        self.exits(0, "target", "rebind", target, "--database", site.database, *as_operator)
        self.exits(0, *site.migrate("eu-west", "--pre-deploy", "--release", "v99", quorum=1))
        self.assertIn("later", self.tables(site))

    def test_sqlite_stores(self) -> None:
        self.check_stores("sqlite", self.sqlite_store)

    def test_postgresql_stores(self) -> None:
        self.check_stores("postgresql", lambda saved: self.load(saved / "postgresql.sql").database)

    def test_redis_stores(self) -> None:
        redis = self.enterContext(closing(Redis()))
        self.check_stores("redis", lambda saved: self.redis_store(saved, redis))

    def test_migrate_continues_each_history(self) -> None:
        directories = sorted(STORED.glob("*/postgresql/migrations"))
        self.assertGreaterEqual(len(directories), 7)
        for directory in directories:
            with self.subTest(directory.parts[-3]):
                site = self.load(directory.parent / "database.sql")
                [(site.target,)] = self.query(site, "SELECT target FROM syzygy.fence")
                history = "SELECT seq, step, direction, content FROM syzygy.history ORDER BY seq"
                before = self.query(site, history)
                if directory.parts[-3] == "0.1.0":  # its tables have no replica identity, which a publication requires for an update
                    administer(site.database, "CREATE PUBLICATION everything FOR ALL TABLES")
                shutil.copytree(directory, site.dir, dirs_exist_ok=True)
                is_goose = "goose_db_version" in self.tables(site)
                site.write(m0099_later=("-- +goose Up\n" if is_goose else "") + NEXT)
                self.exits(0, *site.migrate("eu-west", quorum=1))
                self.assertEqual(self.query(site, history)[: len(before)], before)
                self.assertIn("later", self.tables(site))

    def renumber(self, site: Site, oids: dict[str, str]) -> None:
        """A log of changed rows names its tables by OID, and a dump does not keep those."""
        current = {old: str(self.query(site, "SELECT %s::regclass::oid", name)[0][0]) for name, old in oids.items()}

        def renumbered(text: str) -> str:
            return re.sub(r"\b\d{5}\b", lambda number: current.get(number[0], number[0]), text)

        for log in (name for name in oids if name.startswith("syzygy_dropped.changes_")):
            [(comment,)] = self.query(site, "SELECT obj_description(%s::regclass)", log)
            self.query(site, f"COMMENT ON TABLE {log} IS $text${renumbered(comment)}$text$")
            for number, entries in self.query(site, f"SELECT n, entries FROM {log}"):
                self.query(site, f"UPDATE {log} SET entries = %s WHERE n = {number}", renumbered(entries))

    def test_kept_copies_restore(self) -> None:
        for release, restores in RESTORES.items():
            saved = STORED / release / "postgresql"
            site = self.load(saved / "database.sql")
            if (saved / "oids.json").exists():
                self.renumber(site, json.loads((saved / "oids.json").read_text()))
            for arguments, query, rows in restores:
                with self.subTest(release=release, restore=arguments):
                    self.exits(0, "dropped", "restore", *arguments.split(), "--database", site.database)
                    self.assertEqual(self.query(site, query), rows)


if __name__ == "__main__":
    unittest.main()
