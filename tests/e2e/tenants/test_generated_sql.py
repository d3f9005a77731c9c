"""The SQL that split writes, and the kept copies, are right in each tenant, whatever search_path the application uses."""

import unittest

from .fleet import FleetTest

TABLES = """
CREATE TYPE mood AS ENUM ('calm', 'cross');
CREATE TABLE users (id serial PRIMARY KEY, mood mood NOT NULL DEFAULT 'calm', fax text, visits int);
CREATE INDEX users_cross ON users (visits) WHERE mood = 'cross';
CREATE TABLE notes (id int PRIMARY KEY, user_id int REFERENCES users);
CREATE TABLE tags (name text);
INSERT INTO users (fax) VALUES (current_schema());
"""
CHANGES = {
    "m0002_size": "DROP TYPE IF EXISTS size; CREATE TYPE size AS ENUM ('small');",
    "m0003_key": "ALTER TABLE notes ALTER user_id TYPE bigint;",
    "m0004_mood": "ALTER TABLE users RENAME mood TO temper;",
    "m0005_tags": "ALTER TABLE tags RENAME TO labels;",
}
DEFINITIONS = """
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = current_schema()::regnamespace
UNION ALL SELECT concat_ws(' ', table_name, column_name, udt_name, udt_schema = table_schema, column_default)
  FROM information_schema.columns WHERE table_schema = current_schema()
UNION ALL SELECT replace(indexdef, schemaname, '') FROM pg_indexes WHERE schemaname = current_schema()
UNION ALL SELECT proname FROM pg_proc WHERE pronamespace = current_schema()::regnamespace ORDER BY 1
"""


class GeneratedSql(FleetTest):
    def test_with_the_objects_of_the_lead_on_every_search_path(self):
        fleet = self.fleet("acme", "birch")
        database = fleet.env["SYZYGY_DATABASE"] = fleet.home.url
        fleet.release("v1", m0001_tables=TABLES)
        fleet.configure("v1", steps_files=True, keep_dropped="7d")
        with (fleet.checkout("v1") / "syzygy.toml").open("a") as settings:
            settings.write('[lint.severity]\nprepared-result-type = "off"\n')
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        fleet.release("v2", "v1", **CHANGES, m0006_fax="ALTER TABLE users DROP fax;")
        for name in CHANGES:
            answers = ["--bridge-renames", "--stage", "pre_deploy"] if name == "m0005_tags" else []
            self.ends(0, fleet.run("v2", "split", f"migrations/{name[1:]}.sql", "--database", database, *answers))
        self.ends(0, fleet.run("v2", "migrate", "--pre-deploy"))

        fleet.sql("birch", "INSERT INTO acme.users (mood) VALUES ('cross'); UPDATE acme.users SET temper = 'cross' WHERE id = 1")
        fleet.sql(
            "birch", "INSERT INTO acme.notes VALUES (1, 2); INSERT INTO acme.tags VALUES ('old'); INSERT INTO acme.labels VALUES ('new')"
        )
        self.assertEqual(fleet.sql("acme", "SELECT mood, temper FROM users"), [("cross", "cross")] * 2)
        self.ends(0, fleet.run("v2", "migrate", "--post-deploy", "--deployed"))
        self.assertEqual(fleet.sql("acme", "SELECT count(*) FROM labels"), [(2,)])
        self.assertEqual(fleet.sql("birch", "SELECT temper, (SELECT count(*) FROM labels) FROM users"), [("calm", 0)])

        fleet.add_tenant("cedar")
        self.ends(0, fleet.run("v2", "migrate", "--tenant", "cedar"))
        for tenant in ("acme", "birch"):
            self.assertEqual(fleet.sql(tenant, DEFINITIONS), fleet.sql("cedar", DEFINITIONS))
            self.ends(0, fleet.run("v2", "dropped", "restore", "users.fax", "--tenant", tenant))
            self.assertEqual(fleet.sql(tenant, "SELECT fax FROM users WHERE id = 1"), [(tenant,)])


if __name__ == "__main__":
    unittest.main()
