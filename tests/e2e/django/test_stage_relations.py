"""A changed on_delete, and what is said about the deletes of new code while a removed relation waits for the post-deploy stage."""

import unittest

import django
import psycopg

from .developer import DeveloperCase


class RelationTest(DeveloperCase):
    def begin(self, on_delete):
        self.models(Team=[], Ticket=[f"team = ForeignKey(Team, {on_delete})"])
        self.manage("makemigrations")
        self.manage("migrate")
        self.code("Ticket.objects.create(team=Team.objects.create())")

    def can_delete_team(self):
        with self.postgres.connect(self.site.database) as connection:
            try:
                with connection.transaction(force_rollback=True):
                    connection.execute("DELETE FROM shop_team; SET CONSTRAINTS ALL IMMEDIATE")
            except psycopg.IntegrityError:
                return False
        return True

    def delete_ticket(self, has_addition):
        """As plain Django writes it. Returns whether the linter, migrate, and migrate in a second region warn about deletes."""
        if has_addition:
            self.site.step("0002_size", 'migrations.AddField("Team", "size", models.IntegerField(null=True))', "0001_initial")
        self.site.step("0003_less", 'migrations.DeleteModel("Ticket")', "0002_size" if has_addition else "0001_initial")
        linted = self.manage(
            "syzygylint",
            "--unapplied",
            "--no-cache",
            "--severity",
            "dropped-table-blocks-deletes=warning",
            "--severity",
            "unexplained-drop=off",
        )
        return ["blocks-deletes" in linted, *("cannot delete" in self.manage("migrate", "--pre-deploy") for _ in range(2))]

    def test_a_delete_that_the_temporary_key_allows_gets_no_warning(self):
        self.begin("CASCADE")
        self.assertEqual(self.delete_ticket(has_addition=True), [False] * 3)
        self.assertTrue(self.can_delete_team())

    def test_without_a_pre_deploy_migration_there_is_no_key_and_the_warning_stays(self):
        self.begin("CASCADE")
        self.assertEqual(self.delete_ticket(has_addition=False), [True] * 3)
        self.assertFalse(self.can_delete_team())

    def test_an_on_delete_that_needs_python_keeps_the_warning(self):
        self.begin("SET(7)")
        self.assertEqual(self.delete_ticket(has_addition=True), [True] * 3)
        self.assertFalse(self.can_delete_team())

    @unittest.skipIf(django.VERSION < (6, 1), "DB_CASCADE needs Django 6.1")
    def test_the_database_cascades_for_as_long_as_either_release_needs_that(self):
        self.begin("CASCADE")
        for on_delete, finally_cascades in (("DB_CASCADE", True), ("CASCADE", False)):
            self.models(Team=[], Ticket=[f"team = ForeignKey(Team, {on_delete})"])
            said = self.manage("makemigrations", "--noinput")
            self.assertIn("Online steps", said)
            self.assertNotIn("warning", said)
            self.manage("syzygylint", "--unapplied", "--no-cache", "--warnings-as-errors")
            self.manage("migrate", "--pre-deploy")
            self.assertTrue(self.can_delete_team())
            self.manage("migrate")
            self.assertEqual(self.can_delete_team(), finally_cascades)

    @unittest.skipIf(django.VERSION < (6, 1), "DB_CASCADE needs Django 6.1")
    def test_an_action_that_needs_a_decision_gets_its_steps_with_the_answer(self):
        self.begin("DO_NOTHING")
        self.models(Team=[], Ticket=["team = ForeignKey(Team, DB_CASCADE)"])
        self.assertRegex(self.manage("makemigrations", "--noinput", "--name", "action"), "syzygysplit shop.0002_action --stage STAGE")
        self.assertIn("[foreign-key-scan]", self.manage("syzygylint", "shop.0002", "--no-cache", code=1))
        self.manage("syzygysplit", "shop.0002_action", "--stage", "pre_deploy")
        self.manage("syzygylint", "shop.0002", "--no-cache")
        self.manage("migrate", "--pre-deploy")
        self.assertTrue(self.can_delete_team())


if __name__ == "__main__":
    unittest.main()
