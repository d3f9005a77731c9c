"""During a rename, a grant script reaches two objects. The last step neither loses its REVOKE nor advises only to undo that."""

import re
import unittest

from ..support.steps import SECOND_FORMAT, StepsTest

STEP_FAILED = 80
BASE = "CREATE TABLE orders (id int PRIMARY KEY);\nCREATE TABLE keys (id int PRIMARY KEY, secret text);\n"
RENAME_TABLE = "ALTER TABLE keys RENAME TO api_keys;\n"
RENAME_COLUMN = "ALTER TABLE keys RENAME COLUMN secret TO token;\n"
GRANT_ALL = "GRANT SELECT ON ALL TABLES IN SCHEMA public TO {role};"
TABLES = {"post_deploy": "keys", "pre_deploy": "api_keys"}  # during the rollout, by the stage of the rename; the view has the other name


class RenamePrivileges(StepsTest):
    settings = SECOND_FORMAT

    def during_rollout(self, change, stage="", before=""):
        self.shop = self.started(base=BASE)
        self.role = f"reports_{self.shop.sql('SELECT current_database()')[0][0]}"
        self.shop.administer(f"CREATE ROLE {self.role}")
        self.script(before or "SELECT")
        self.split(self.shop, change.format(role=self.role), *(("--bridge-renames", "--stage", stage) if stage else ()))
        self.ends(0, self.shop.run("migrate", "--local", "--pre-deploy"))

    def script(self, sql):
        self.shop.sql(sql.format(role=self.role))

    def finish(self):
        self.ends(0, self.shop.run("migrate", "--local", "--post-deploy"))

    def remedies(self):
        """The statements that keep each name's privileges, in the order of the message."""
        stopped = self.ends(STEP_FAILED, self.shop.run("migrate", "--local", "--post-deploy"), "under only one name")
        remedies = dict(re.findall(r"to keep those of \w+ (\w+), run: ((?:(?:GRANT|REVOKE) [^;]+; ?)+)", stopped.err))
        self.assertEqual(len(remedies), 2, stopped.err)
        return remedies

    def may_read(self, table="api_keys", column="secret"):
        return self.shop.sql(f"SELECT has_column_privilege('{self.role}', '{table}', '{column}', 'SELECT')")[0][0]

    def test_a_revoke_after_a_grant_on_all_tables_stops_the_last_step_and_either_remedy_works(self):
        for stage in TABLES:
            for kept, may_read in (("api_keys", False), ("keys", True)):
                with self.subTest(stage=stage, kept=kept):
                    self.during_rollout(RENAME_TABLE, stage, before=GRANT_ALL + "REVOKE ALL ON keys FROM {role}")
                    self.script(GRANT_ALL + "REVOKE ALL ON api_keys FROM {role}")
                    remedies = self.remedies()
                    self.assertEqual(next(iter(remedies.values())).strip(), f"REVOKE SELECT ON keys FROM {self.role};")
                    self.script(remedies[kept])
                    self.finish()
                    self.assertEqual(self.may_read(), may_read)

    def test_a_revoke_under_the_old_name_is_not_lost_either(self):
        self.during_rollout(RENAME_TABLE, "pre_deploy")
        self.script(GRANT_ALL + "REVOKE ALL ON keys FROM {role}")
        self.script(self.remedies()["keys"])
        self.finish()
        self.assertFalse(self.may_read())

    def test_a_grant_after_a_revoke_on_all_tables_is_not_lost(self):
        self.during_rollout(RENAME_TABLE, "post_deploy", before="GRANT SELECT ON keys TO {role}")
        self.script("REVOKE ALL ON ALL TABLES IN SCHEMA public FROM {role}; GRANT SELECT ON api_keys TO {role}")
        self.script(self.remedies()["api_keys"])
        self.finish()
        self.assertTrue(self.may_read())

    def test_a_revoke_of_one_column_of_the_view_is_not_lost(self):
        self.during_rollout(RENAME_TABLE, "post_deploy")
        self.script("GRANT SELECT (id, secret) ON keys, api_keys TO {role}; REVOKE SELECT (secret) ON api_keys FROM {role}")
        self.script(self.remedies()["api_keys"])
        self.finish()
        self.assertEqual((self.may_read(column="id"), self.may_read()), (True, False))

    def test_a_script_that_treats_both_names_alike_passes(self):
        for stage in TABLES:
            for revoke, may_read in (("", True), ("REVOKE ALL ON keys, api_keys FROM {role}", False)):
                with self.subTest(stage=stage, revoke=revoke):
                    self.during_rollout(RENAME_TABLE, stage)
                    self.script(GRANT_ALL + revoke)
                    self.finish()
                    self.assertEqual(self.may_read(), may_read)

    def test_a_change_to_the_table_alone_passes(self):
        for stage, table in TABLES.items():
            with self.subTest(stage):
                self.during_rollout(RENAME_TABLE, stage, before="GRANT INSERT, UPDATE (id) ON keys TO {role}")
                self.script(f"GRANT SELECT ON {table} TO {{role}}; REVOKE INSERT ON {table} FROM {{role}}")
                self.shop.administer("VACUUM (FREEZE, ANALYZE)")
                self.finish()
                self.assertTrue(self.may_read())

    def test_a_grant_in_the_migration_itself_passes(self):
        self.during_rollout(RENAME_TABLE + "GRANT SELECT ON api_keys TO {role};\n", "pre_deploy")
        self.finish()
        self.assertTrue(self.may_read())

    def test_a_column_that_the_view_lacks_is_not_compared(self):
        self.during_rollout(RENAME_TABLE, "pre_deploy")
        self.script("ALTER TABLE api_keys ADD COLUMN note text; GRANT UPDATE (note) ON api_keys TO {role};" + GRANT_ALL)
        self.finish()

    def test_a_revoke_under_the_new_name_of_a_column_stops_the_last_step_and_either_remedy_works(self):
        for kept, may_read in (("token", False), ("secret", True)):
            with self.subTest(kept):
                self.during_rollout(RENAME_COLUMN)
                self.script("GRANT SELECT (id, secret, token) ON keys TO {role}; REVOKE SELECT (token) ON keys FROM {role}")
                remedies = self.remedies()
                self.assertEqual(list(remedies), ["token", "secret"])
                self.script(remedies[kept])
                self.finish()
                self.assertEqual(self.may_read("keys", "token"), may_read)

    def test_a_script_that_treats_both_columns_alike_passes(self):
        self.during_rollout(RENAME_COLUMN)
        self.script("GRANT SELECT (id, secret, token) ON keys TO {role}; REVOKE SELECT (secret, token) ON keys FROM {role}")
        self.finish()
        self.assertFalse(self.may_read("keys", "token"))


if __name__ == "__main__":
    unittest.main()
