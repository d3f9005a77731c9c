"""check stops the drop of a column exactly when a trigger's write would then fail, however the trigger spells that write."""

import json
import unittest

import psycopg

from ..support.steps import SECOND_FORMAT, SOURCE, StepsTest

TABLES = """
CREATE TABLE orders (id int PRIMARY KEY, shop int, amount int);
CREATE TABLE refunds (shop int, revenue int);
"""
# Each write has a table and a trigger of its own. {t} is that table, whose column revenue is dropped.
SUMMARY = """
CREATE TABLE {t} (shop int PRIMARY KEY, sales int, revenue int, remark text);
CREATE FUNCTION clear_{t}() RETURNS void LANGUAGE plpgsql AS 'BEGIN UPDATE {t} SET revenue = 0; END';
CREATE FUNCTION keep_{t}() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE n int; BEGIN {write}; RETURN NULL; END $$;
CREATE TRIGGER keep_{t} AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION keep_{t}();
"""
CERTAIN = (
    "INSERT INTO {t} (shop) VALUES (NEW.shop) ON CONFLICT (shop) DO UPDATE SET revenue = NEW.amount",
    "INSERT INTO {t} AS s (shop, revenue) VALUES (NEW.shop, NEW.amount)",
    "UPDATE {t} SET (sales, revenue) = (1, NEW.amount)",
    "UPDATE ONLY public.{t} s SET sales = CASE WHEN shop = 1 THEN 2 END, revenue = 1",
    "MERGE INTO {t} s USING refunds r ON r.shop = s.shop WHEN MATCHED AND sales > 1 THEN UPDATE SET sales = 1"
    " WHEN MATCHED THEN UPDATE SET revenue = 1",
    "MERGE INTO {t} s USING refunds r ON r.shop = s.shop WHEN NOT MATCHED THEN INSERT (shop, revenue) VALUES (1, 1)",
    "PERFORM clear_{t}()",
)
POSSIBLE = (
    "UPDATE {t} SET sales = 1 WHERE revenue > 0",
    "DELETE FROM {t} s WHERE s.revenue = 0",
    "SELECT revenue INTO n FROM {t}",
    "INSERT INTO {t} VALUES (NEW.shop, 1, NEW.amount, 'a')",
    "EXECUTE 'UPDATE {t} SET revenue = 1'",
)
HARMLESS = (
    "INSERT INTO {t} VALUES (NEW.shop, coalesce(NEW.amount, 1))",
    "UPDATE {t} SET sales = (SELECT sum(revenue) FROM refunds)",
    "INSERT INTO refunds (shop, revenue) SELECT shop, sales AS revenue FROM {t}",
    "UPDATE {t} SET remark = 'revenue' -- revenue\n",
)
WRITES = {f"totals_{number}": write for number, write in enumerate(CERTAIN + POSSIBLE + HARMLESS)}


class BrokenTriggers(StepsTest):
    settings = SECOND_FORMAT

    def drop_breaks_inserts(self, project, table):
        with psycopg.connect(project.env["DATABASE_URL"]) as session, session.transaction(force_rollback=True):
            session.execute(f"ALTER TABLE {table} DROP revenue")
            try:
                session.execute("INSERT INTO orders VALUES (1, 1, 5)")
            except (psycopg.errors.UndefinedColumn, psycopg.errors.SyntaxError):
                return True
        return False

    def test_each_spelling(self):
        project = self.started(base=TABLES + "".join(SUMMARY.format(t=t, write=write.format(t=t)) for t, write in WRITES.items()))
        (project.root / SOURCE).write_text("".join(f"ALTER TABLE {table} DROP revenue;\n" for table in WRITES))
        problems = json.loads(self.ends(65, project.run("check", "--output", "json")).out)["problems"]
        reasons = {problem["line"]: problem["reason"] for problem in problems if problem["rule"] == "broken-trigger"}
        for line, (table, write) in enumerate(WRITES.items(), 1):
            with self.subTest(write):
                self.assertEqual(self.drop_breaks_inserts(project, table), write not in HARMLESS)
                self.assertEqual(
                    reasons.get(line), "BREAKS_RELEASE" if write in CERTAIN else "NEEDS_DECISION" if write in POSSIBLE else None
                )
        self.ends(0, project.run("migrate", "--local", "--pre-deploy"))
        self.ends(0, project.run("migrate", "--local", "--post-deploy"))

    def test_a_history_table_may_lose_a_column_together_with_its_source(self):
        history = SUMMARY.format(t="totals", write="INSERT INTO history SELECT NEW.*") + "CREATE TABLE history (LIKE orders);"
        project = self.started(base=TABLES + history)
        drop = "ALTER TABLE {} DROP shop;\n".format
        for change, code in ((drop("history"), 65), (drop("history") + drop("orders"), 0), (drop("orders") + drop("history"), 0)):
            with self.subTest(change):
                (project.root / SOURCE).write_text(change)
                self.ends(code, project.run("check"))


if __name__ == "__main__":
    unittest.main()
