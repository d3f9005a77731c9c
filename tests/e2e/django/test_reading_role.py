"""A role that may read django_migrations, as plain Django requires, but not the tables in which this package records its progress."""

import re
import unittest

from .staged import STAGES
from .test_online import RENAME, SIZE, OnlineTest

WITH_ROLE = STAGES + 'DATABASES["default"]["USER"] = os.environ.get("SHOP_ROLE", "postgres")\n'
OPERATIONS = '__import__("syzygy_client.operations").operations'
LOOP = f'{OPERATIONS}.ForEachRow("Order", lambda apps, row: None)'


class ReadingRoleTest(OnlineTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.postgres.administer("CREATE ROLE reader LOGIN")

    def setUp(self) -> None:
        super().setUp()
        self.shop.write("settings.py", WITH_ROLE)
        self.execute("GRANT SELECT ON django_migrations TO reader")

    def read(self, *words: str, code: int = 0, **environment: str) -> str:
        said = self.manage(*words, code=code, SHOP_ROLE="reader", **environment)
        self.assertNotIn("Traceback", said)
        return said

    def assert_same_answers(self) -> None:
        """Between the stages."""
        for words, code in (
            ("migrate --pre-deploy --check", 0),
            ("migrate --pre-deploy --plan", 0),
            ("migrate --pre-deploy --wait", 0),
            ("migrate --check", 1),
            ("migrate --plan", 0),
            ("migrate --plan shop 0001", 0),
            ("showmigrations", 0),
            ("sqlmigrate shop 0003", 0),
        ):
            with self.subTest(words):
                self.assertEqual(self.read(*words.split(), code=code), self.manage(*words.split(), code=code))

    def test_begun_steps_do_not_stop_a_command_that_only_reads(self) -> None:
        self.converted(RENAME)
        self.manage("migrate", "--pre-deploy")
        self.assert_same_answers()

    def test_postponed_operations_and_begun_removals_do_not_stop_it(self) -> None:
        self.shop.step("0002_emptied", f'{OPERATIONS}.PostponeOperations("0002_emptied")', "0001_initial", more='stage = "pre_deploy"')
        self.shop.step("0003_moved", f'{OPERATIONS}.FinishPostponed("0002_emptied")', "0002_emptied", more='stage = "post_deploy"')
        self.manage("migrate", "--pre-deploy")
        self.execute("CREATE TABLE syzygy_begun_removals AS SELECT 'shop' AS app, '0003_moved' AS name")
        self.assert_same_answers()

    def test_the_tables_of_earlier_releases_do_not_stop_it(self) -> None:
        self.shop.step("0002_loop", LOOP, "0001_initial", atomic=False, more='stage = "post_deploy"')
        self.manage("migrate")
        self.execute("CREATE TABLE syzygy_kept_defaults AS SELECT 'later' AS table_name, 'size' AS column_name")
        self.assertIn("No migrations to apply", self.read("migrate", SYZYGY_TARGET=""))
        self.shop.step("0003_size", SIZE, "0002_loop")
        self.assertIn("shop.0003_size", self.read("migrate", "--plan"))

    def test_a_command_that_applies_names_the_role_that_can(self) -> None:
        self.converted(RENAME)
        self.manage("migrate", "--pre-deploy")
        (owner,) = re.findall(r"as the table's owner, (\w+)", self.read("migrate", code=66))
        self.assertEqual(self.shop.recorded()[-1], "0002_change")
        self.manage("migrate", SHOP_ROLE=owner)
        self.assertEqual(self.columns(), ["remark"])


if __name__ == "__main__":
    unittest.main()
