"""Steps that have begun, while the history around them changes: reverts, squashes, and migrations that lose their steps."""

import re
import unittest
from pathlib import Path

from .shop import FILL
from .staged import STAGES
from .test_online import INDEX, RENAME, SIZE, UNIQUE, OnlineTest, printed_command
from .test_stage_packages import INSTALLED, SEALED

MARK = """migrations.RunSQL("UPDATE shop_order SET note = note || '!' WHERE id = 5", "")"""  # shows how often it has run


class HistoryTest(OnlineTest):
    def marked(self) -> str:
        return self.shop.query("SELECT note FROM shop_order WHERE id = 5")[0][0]

    def fail_halfway(self, first: str) -> str:
        """Applies the first operation of 0002_change, and fails in its second."""
        self.shop.step("0002_change", f"{first}, {UNIQUE}", "0001_initial", more='stage = "post_deploy"')
        self.manage("syzygysplit", "shop.0002")
        self.execute("UPDATE shop_order SET note = '2' WHERE id = 1")
        process = self.shop.migrate("eu", quorum=0)
        self.assertEqual(process.wait(), 1, process.output())
        self.execute("DELETE FROM shop_order WHERE id = 1")
        return process.output()

    def squash(self, *names: str) -> Path:
        self.manage("squashmigrations", "--noinput", "shop", *names)
        (path,) = self.directory.glob("*squashed*")
        return path

    def remove_lines(self, *attributes: str) -> None:
        for path in self.directory.glob("000[23]*.py"):
            path.write_text(re.sub(rf".*\b(?:{'|'.join(attributes)}) = .*\n", "", path.read_text()))

    def follow_hint(self, said: str) -> None:
        """The steps must stay as they are, although another file would be written now."""
        self.assertEqual(self.columns(), ["note", "remark"])
        self.shop.write("settings.py", STAGES + "SYZYGY_STEPS_FORMAT = 2\n")
        self.manage(*printed_command(said, "shop.0002_change"))
        self.assertNotIn("warning", self.manage("migrate"))
        self.assertEqual(self.columns(), ["remark"])
        self.assert_nothing_is_left()

    def test_begun_steps_are_not_repeated_by_the_plain_operations(self) -> None:
        self.fail_halfway(MARK)
        self.shop.step("0003_size", SIZE, "0002_change")
        squashed = self.squash("0002", "0003")
        self.assertIn(f"Remove shop.{squashed.stem} from this release", self.manage("migrate", code=65))
        squashed.unlink()
        self.manage("syzygysplit", "shop.0002", "--remove")
        self.assertIn("Restore the migration and its steps file", self.manage("migrate", code=65))
        self.manage("syzygysplit", "shop.0002")
        self.manage("migrate")
        self.assertEqual((self.marked(), self.indexes()), ("5!", {"one_note": True}))

    def test_reverting_an_earlier_migration_undoes_begun_steps(self) -> None:
        self.fail_halfway(SIZE)
        self.manage("migrate", "shop", "zero")
        self.assert_nothing_is_left()
        self.manage("migrate", "shop", "0001")
        self.manage("migrate")
        self.assertEqual(self.columns(), ["note", "size"])

    def test_steps_that_cannot_be_undone_stop_a_revert(self) -> None:
        self.assertNotIn("--abandon", self.fail_halfway(MARK.replace(', "")', ")")))
        self.assertIn("Finish them with migrate", self.manage("migrate", "shop", "zero", code=65))
        self.manage("migrate")
        self.assertEqual(self.marked(), "5!")

    def test_migrating_to_zero_forgets_the_steps_of_a_deleted_migration(self) -> None:
        self.fail_halfway(SIZE)
        (self.directory / "0002_change.py").unlink()
        self.manage("migrate", "shop", "zero")
        self.assert_nothing_is_left()

    def test_a_squash_of_the_finishing_migration_skips_no_step(self) -> None:
        self.converted(RENAME)
        self.shop.step("0004_size", SIZE, "0003_finish_change")
        self.squash("0003", "0004")
        self.assertIn("would skip the post-deploy steps of shop.0002_change", self.manage("migrate", code=65))
        self.manage("migrate", "shop", "0002")
        self.assertIn("would skip the post-deploy steps of shop.0002_change", self.manage("migrate", code=65))
        self.manage("migrate", "shop", "zero")
        self.manage("migrate")
        self.assertEqual(self.columns(), ["remark", "size"])
        self.assert_nothing_is_left()

    def test_post_deploy_steps_need_a_migration_that_runs_them(self) -> None:
        self.converted(RENAME)
        self.remove_lines("finished_by", "finishes")
        self.assertIn("manage.py syzygysplit shop.0002_change", self.manage("migrate", code=65))
        self.assertEqual(self.columns(), ["note"])
        self.manage("syzygysplit", "shop.0002_change")
        self.manage("migrate")
        self.assertEqual(self.columns(), ["remark"])

    def test_begun_steps_need_a_migration_that_runs_them(self) -> None:
        self.converted(RENAME)
        self.manage("migrate", "--pre-deploy")
        self.remove_lines("finished_by", "finishes")
        self.follow_hint(self.manage("migrate", code=65))

    def test_a_finishing_migration_is_not_recorded_without_finishes(self) -> None:
        self.converted(RENAME)
        self.remove_lines("finishes")
        self.manage("migrate", code=65)
        self.manage("migrate", "shop", "zero")
        self.manage(*printed_command(self.manage("migrate", code=65), "shop.0002_change"))  # also in a first deployment
        self.manage("migrate", "shop", "0002")
        self.remove_lines("finishes")
        self.follow_hint(self.manage("migrate", code=65))
        self.assertEqual(self.shop.recorded()[-1], "0003_finish_change")

    def test_a_release_without_the_finishing_migration_warns(self) -> None:
        self.converted(RENAME)
        (self.directory / "0003_finish_change.py").unlink()
        self.assertEqual(self.manage("migrate").count("this release lacks shop.0003_finish_change"), 1)
        self.follow_hint(self.manage("migrate"))
        (self.directory / "0003_finish_change.py").unlink()
        self.assertNotIn("warning", self.manage("migrate"))

    def test_a_role_that_may_not_read_the_positions_passes_the_check(self) -> None:
        self.converted(RENAME)
        self.manage("migrate", "--pre-deploy")
        (self.directory / "0003_finish_change.py").unlink()
        self.execute("REVOKE SELECT ON syzygy_steps FROM CURRENT_USER")
        self.assertNotIn("warning", self.manage("migrate", "--check"))

    def test_a_lost_name_is_not_reused_after_a_later_migration(self) -> None:
        self.converted(RENAME)
        self.manage("migrate")
        (self.directory / "0003_finish_change.py").unlink()
        self.shop.step("0003_size", SIZE, "0002_change")
        self.manage("syzygysplit", "shop.0002_change")
        self.manage("migrate")
        self.assertEqual(self.shop.recorded()[-1], "0004_finish_change")

    def test_steps_that_an_earlier_version_skipped_are_reported(self) -> None:
        self.converted(RENAME)
        self.manage("migrate", "--pre-deploy")
        self.execute("INSERT INTO django_migrations (app, name, applied) VALUES ('shop', '0003_finish_change', now())")
        self.shop.step("0004_other", "", "0003_finish_change")
        said = self.manage("migrate")
        self.assertIn("Remove finished_by from shop.0002_change and finishes from shop.0003_finish_change", said)
        self.remove_lines("finished_by", "finishes")
        self.follow_hint(self.manage("migrate"))

    def test_a_renamed_finishing_migration_and_an_old_release_are_accepted(self) -> None:
        self.converted(RENAME)
        finishing = (self.directory / "0003_finish_change.py").rename(self.directory / "0004_finish_change.py")
        self.assertNotIn("warning", self.manage("migrate", "--pre-deploy"))
        sources = {path: path.read_text() for path in (finishing, self.directory / "0002_change.py")}
        for path in sources:
            path.unlink()
        self.assertNotIn("warning", self.manage("migrate"))
        for path, source in sources.items():
            path.write_text(source)
        self.manage("migrate")
        self.assertEqual(self.columns(), ["remark"])

    def test_a_squash_can_end_before_the_finishing_migration(self) -> None:
        self.converted(RENAME)
        self.manage("migrate", "--pre-deploy")
        squashed = self.squash("0002")
        self.assertIn("Finish them with migrate", self.manage("migrate", "shop", "zero", code=65))
        self.manage("migrate")
        self.manage("migrate", "shop", "zero")
        self.assert_nothing_is_left()

        for name in ("0001_initial.py", "0002_change.py", "0002_change.steps.sql"):  # as Django advises once all databases have them
            (self.directory / name).unlink()
        squashed.write_text(re.sub(r"(?s)replaces = \[.*?\]", "", squashed.read_text()))
        finishing = self.directory / "0003_finish_change.py"
        finishing.write_text(re.sub(r"""(, )['"]0002_change['"]""", rf'\1"{squashed.stem}"', finishing.read_text()))
        self.assertIn("delete the line that sets finishes", self.manage("check", code=1))
        finishing.write_text(re.sub(r".*finishes = .*\n", "", finishing.read_text()))
        self.manage("check")
        self.manage("migrate")
        self.assertEqual(self.columns(), ["remark"])

    def test_a_conversion_does_not_move_sql_behind_later_code(self) -> None:
        self.shop.step("0002_change", f'{SIZE}, migrations.RunSQL("DELETE FROM shop_order", "")', "0001_initial")
        self.shop.step("0003_fill", FILL, "0002_change", more='stage = "pre_deploy"')
        said = self.manage("syzygysplit", "shop.0002", "--stage", "post_deploy", code=65)
        self.assertIn("would run before its post-deploy steps", said)

    def test_an_installed_app_runs_each_operation_once(self) -> None:
        indexed = 'migrations.AlterField("Order", "note", models.TextField(null=True, db_index=True))'
        self.shop.step("0002_sealed", f"{SEALED}, {INDEX}, {MARK}", "0001_initial", more='stage = "pre_deploy"')
        self.shop.step("0003_index", f"{indexed}, {MARK}", "0002_sealed", more='stage = "pre_deploy"')
        self.manage("syzygysplit", "shop.0002", "shop.0003")
        root = Path(self.shop.scratch.path)
        (root / "site-packages").mkdir()
        (root / "site-packages" / "shop").symlink_to(root / "shop")
        self.shop.write("settings.py", INSTALLED)
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.marked(), "5!!")
        self.assertEqual(self.shop.query("INSERT INTO shop_order DEFAULT VALUES RETURNING sealed"), [(True,)])

    def test_advice_names_the_database_that_failed(self) -> None:
        self.shop.write("settings.py", STAGES + 'DATABASES["other"] = DATABASES["default"].copy()\n')
        self.fail_halfway(SIZE)
        self.execute("UPDATE shop_order SET note = '2' WHERE id = 3")
        said = self.manage("migrate", "--database=other", code=1, SYZYGY_TARGET="")
        self.assertIn("manage.py syzygysplit shop.0002_change --abandon --database=other", said)

    def test_the_pre_deploy_stage_of_django_syzygy_refuses_a_backfill_marker(self) -> None:
        self.shop.apps += " syzygy"
        self.shop.step("0002_fill", MARK.replace("UPDATE", "-- syzygy:backfill\\nUPDATE"), "0001_initial")
        self.assertIn("no step that runs it in batches", self.manage("migrate", "--pre-deploy", code=65, SYZYGY_TARGET=""))


if __name__ == "__main__":
    unittest.main()
