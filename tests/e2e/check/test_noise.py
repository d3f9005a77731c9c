"""check and migrate say what applies, at the author's lines, and in one run."""

import json
import re
import unittest

from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest

SHOP = """CREATE TABLE orders (id int PRIMARY KEY, price numeric, code varchar(10), note text, fax text);
CREATE TABLE stock (id int PRIMARY KEY, level int NOT NULL);
CREATE FUNCTION fee(amount int) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE VIEW prices AS SELECT id, price FROM orders;
"""
LATE = "-- syzygy:stage post_deploy\n"
MOVEMENTS = """CREATE TABLE movements (id int PRIMARY KEY, amount int NOT NULL);
INSERT INTO movements SELECT id, level FROM stock;
DROP TABLE stock;
ALTER TABLE orders RENAME note TO remark;
ALTER TABLE orders ALTER code TYPE int USING code::int;
ALTER TABLE orders DROP fax, ADD phone text;
"""
TRIGGER = "CREATE TRIGGER quiet BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();\n"


class Noise(StepsTest):
    settings = SECOND_FORMAT

    def setUp(self):
        super().setUp()
        self.shop = self.started(base=SHOP)

    def checked(self, code, change=None):
        if change:
            (self.shop.root / SOURCE).write_text(change)
        return json.loads(self.ends(code, self.shop.run("check", "--strict", "--output", "json")).out)

    def test_one_run_lists_every_rule_and_dropped_data_needs_its_own_answer(self):
        first = self.checked(65, LATE + MOVEMENTS)
        (listed,) = first["stopping_rules"]
        rules = {rule["rule"] for rule in listed["rules"]}
        self.assertGreater(rules, {problem["rule"] for problem in first["problems"]})
        (own,) = [rule for rule in listed["rules"] if rule["needs_own_answer"]]
        self.assertEqual(own["line"], 7)
        self.assertIn(listed["comment"], self.ends(65, self.shop.run("check", "--strict")).out)

        answered = LATE + listed["comment"].replace("REASON", "the application is stopped") + "\n" + MOVEMENTS
        self.assertEqual([problem["rule"] for problem in self.checked(65, answered)["problems"]], [own["rule"]])
        discard = "-- syzygy:ignore dropped-data because fax is unused\nALTER TABLE orders DROP"
        self.checked(0, answered.replace("ALTER TABLE orders DROP", discard))

    def test_a_file_without_a_marker_is_not_offered_downtime(self):
        self.assertNotIn("stopping_rules", self.checked(65, MOVEMENTS))

    def test_a_finding_in_steps_names_the_lines_of_the_author(self):
        change = "-- No order may arrive.\nLOCK TABLE orders IN SHARE MODE;\nUPDATE stock SET level = 0 WHERE level < 0;\n"
        self.split(self.shop, change, "--stage", "post_deploy")
        self.assertTrue((self.shop.root / STEPS).exists())
        report = self.checked(65)
        self.assertRegex(report["problems"][0]["message"], rf"^{re.escape(SOURCE)}:3:1: .* while line 2 still blocks")

        (self.shop.root / STEPS).unlink()
        self.split(self.shop, "CREATE INDEX ON stock (level);\n" + TRIGGER)
        report = self.checked(0)
        linted = json.loads(self.shop.run("lint", "--output", "json").out)
        for findings in (report["findings"], linted["findings"]):
            self.assertEqual([(one["file"], one["line"]) for one in findings if one["rule"] == "create-trigger"], [(SOURCE, 2)])

    def test_a_trigger_concerns_old_code_only_before_the_deployment(self):
        for stage in ("pre_deploy", "post_deploy"):
            (finding,) = self.checked(0, f"-- syzygy:stage {stage}\n{TRIGGER}")["findings"]
            self.assertEqual("old code" in json.dumps(finding), stage == "pre_deploy", finding)

    def test_only_a_changed_type_asks_for_a_reconnect(self):
        function = "DROP FUNCTION fee;\nCREATE FUNCTION fee(amount bigint) RETURNS {} LANGUAGE sql AS 'SELECT 2';\n".format
        changes = {
            function("integer"): False,
            function("bigint"): True,
            "DROP FUNCTION IF EXISTS tax;\nCREATE FUNCTION tax() RETURNS int LANGUAGE sql AS 'SELECT 1';": False,
            "DROP VIEW prices;\nCREATE VIEW prices AS SELECT id, price FROM orders WHERE price > 0;": False,
            "ALTER TABLE orders ALTER code TYPE character varying(10);": False,
            "ALTER TABLE orders ALTER code TYPE text;": True,
        }
        for number, change in enumerate(changes, 2):
            (self.shop.dir / f"000{number}_change.sql").write_text(change)
        said = self.ends(0, self.shop.run("migrate", "--local")).err
        warned = [int(number) for number in re.findall(r"(\d{4}) .*RECONNECT", said)]
        self.assertEqual(warned, [number for number, is_warned in enumerate(changes.values(), 2) if is_warned], said)


if __name__ == "__main__":
    unittest.main()
