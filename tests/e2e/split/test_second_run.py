"""--stage both is accepted exactly for the statements whose second run changes nothing. The server says which those are."""

import unittest

import psycopg

from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest

PRICES = """
CREATE TABLE prices (id int PRIMARY KEY, product int, cents int, is_old bool NOT NULL DEFAULT false, turn int NOT NULL DEFAULT 0,
                     followers int NOT NULL DEFAULT 1,
                     gross int GENERATED ALWAYS AS (cents * 2) STORED, parent int REFERENCES prices ON DELETE SET NULL);
CREATE TABLE offers (id int PRIMARY KEY, price_id int REFERENCES prices ON DELETE CASCADE);
CREATE TABLE links (price_id int REFERENCES prices ON DELETE CASCADE, earlier int REFERENCES prices ON DELETE SET NULL);
CREATE TABLE notes (about int REFERENCES prices ON DELETE SET NULL);
CREATE TABLE follows (follower int REFERENCES prices ON DELETE CASCADE, followed int);
CREATE FUNCTION unfollow() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN UPDATE prices SET followers = followers - 1 WHERE id = OLD.followed; RETURN NULL; END';
CREATE TRIGGER unfollow AFTER DELETE ON follows FOR EACH ROW EXECUTE FUNCTION unfollow();
CREATE VIEW newest AS SELECT max(id) AS id FROM prices GROUP BY product;
CREATE FUNCTION last_price() RETURNS int LANGUAGE sql STABLE AS 'SELECT max(id) FROM prices';
CREATE FUNCTION take_turn() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.turn := 1; RETURN NEW; END';
CREATE TRIGGER take_turn BEFORE UPDATE ON prices FOR EACH ROW EXECUTE FUNCTION take_turn();
INSERT INTO prices (id, product, cents, parent) SELECT n, n % 3, n * 10, nullif(n - 1, 0) FROM generate_series(1, 12) AS n;
INSERT INTO offers SELECT n, n FROM generate_series(1, 6) AS n;
INSERT INTO links SELECT n, nullif(n - 1, 0) FROM generate_series(1, 12) AS n;
INSERT INTO notes VALUES (1), (2);
INSERT INTO follows VALUES (1, 2), (2, 3);
UPDATE prices SET followers = 0, turn = 0 WHERE id = 1;
"""
LINKED = "DELETE FROM prices WHERE id IN (SELECT price_id FROM links l {})"
COUNTRIES = """
CREATE TABLE countries (id int PRIMARY KEY, code text UNIQUE);
CREATE TABLE cities (id int PRIMARY KEY, country text REFERENCES countries (code) ON UPDATE CASCADE ON DELETE CASCADE, country_id int);
CREATE TABLE sights (city int REFERENCES cities ON UPDATE CASCADE, country_id int);
INSERT INTO countries VALUES (1, 'a'), (2, 'b'); INSERT INTO cities VALUES (1, 'a', 1), (2, 'b', 2); INSERT INTO sights VALUES (1, 1);
"""
CARTS = """
CREATE TABLE owners (id int PRIMARY KEY, items int, banned bool);
CREATE TABLE carts (id int PRIMARY KEY, owner int, touched date);
CREATE TABLE items (cart int REFERENCES carts ON DELETE CASCADE, owner int);
CREATE FUNCTION recount(int) RETURNS void LANGUAGE sql AS 'UPDATE owners SET items = items - 1 WHERE id = $1';
CREATE FUNCTION removed() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN
  UPDATE carts c SET touched = now() WHERE c.id = coalesce(NEW.cart, OLD.cart); PERFORM recount(OLD.owner); RETURN NULL; END';
CREATE TRIGGER removed AFTER DELETE ON items FOR EACH ROW EXECUTE FUNCTION removed();
"""
UNNOTICED = ("DELETE FROM carts WHERE touched < '2020-01-01'", "DELETE FROM carts WHERE owner IN (SELECT id FROM owners WHERE banned)")
NODES = """
CREATE TABLE nodes (id int PRIMARY KEY, parent int, children int DEFAULT 1, archived bool DEFAULT false, orphaned bool DEFAULT false);
INSERT INTO nodes (id, parent) SELECT n, nullif(n - 1, 0) FROM generate_series(1, 5) AS n;
UPDATE nodes SET children = 0 WHERE id = 5; UPDATE nodes SET orphaned = true WHERE id = 1;
CREATE TABLE edges (node int REFERENCES nodes ON DELETE CASCADE, parent int);
INSERT INTO edges VALUES (2, 1), (3, 2), (4, 3), (5, 4);
CREATE TABLE tallies (id int PRIMARY KEY, children int, hidden bool DEFAULT false);
INSERT INTO tallies (id, children) VALUES (1, 1), (2, 1), (3, 1), (4, 1), (5, 0);
"""
SELF_KEY = "ALTER TABLE nodes ADD FOREIGN KEY (parent) REFERENCES nodes ON DELETE SET NULL;"


def trigger(event, table, code, prefix="on"):
    name = f"{prefix}_{table}"
    return (
        f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {code}; RETURN NEW; END';"
        f"CREATE TRIGGER {name} {event} ON {table} FOR EACH ROW EXECUTE FUNCTION {name}();"
    )


UNCOUNT = "UPDATE {} SET children = children - 1 WHERE id = OLD.parent"
TALLY = trigger("AFTER DELETE", "edges", UNCOUNT.format("tallies"))
TALLIED = "DELETE FROM nodes WHERE id IN (SELECT t.id FROM tallies t {})"
COUNT_OF = "CREATE FUNCTION count_of(int) RETURNS int LANGUAGE plpgsql STABLE AS $$DECLARE n int; BEGIN {}; END$$;"
COUNTED = "DELETE FROM nodes WHERE count_of(id) = 0"
SHARES = """
CREATE TABLE shares (id int, children int) PARTITION BY LIST (id);
CREATE TABLE first_shares PARTITION OF shares FOR VALUES IN (0); CREATE TABLE other_shares PARTITION OF shares DEFAULT;
INSERT INTO shares SELECT id, children FROM tallies;
"""
PARTITIONED = """
DROP TABLE edges; ALTER TABLE nodes RENAME TO all_nodes;
CREATE TABLE nodes (id int PRIMARY KEY, parent int, children int) PARTITION BY LIST (id);
CREATE TABLE other_nodes PARTITION OF nodes DEFAULT; INSERT INTO nodes SELECT id, parent, children FROM all_nodes;
"""
SHARED = "DELETE FROM nodes WHERE id IN (SELECT id FROM other_shares WHERE children = 0)"
# What the schema adds to NODES, and a statement that reads its own effect through it.
HIDDEN_COUNTERS = (
    (
        "ALTER TABLE nodes ADD is_leaf bool GENERATED ALWAYS AS (children = 0) STORED;"
        + trigger("AFTER DELETE", "edges", UNCOUNT.format("nodes")),
        "DELETE FROM nodes WHERE is_leaf",
    ),
    ("ALTER TABLE tallies ADD is_leaf bool GENERATED ALWAYS AS (children = 0) STORED;" + TALLY, TALLIED.format("WHERE is_leaf")),
    (
        "CREATE VIEW leaves AS SELECT id FROM tallies WHERE children = 0;" + TALLY,
        TALLIED.format("JOIN leaves l ON l.id = t.id WHERE NOT hidden"),
    ),
    (
        TALLY + trigger("AFTER UPDATE", "tallies", "UPDATE nodes SET children = NEW.children WHERE id = NEW.id"),
        "DELETE FROM nodes WHERE children = 0",
    ),
    (
        TALLY + trigger("BEFORE UPDATE", "tallies", "NEW.hidden := NEW.children = 0"),
        TALLIED.format("WHERE hidden OR t.id = 5"),
    ),
    (SELF_KEY + "ALTER TABLE nodes ADD is_root bool GENERATED ALWAYS AS (parent IS NULL) STORED;", "DELETE FROM nodes WHERE is_root"),
    (SELF_KEY + trigger("BEFORE UPDATE", "nodes", "NEW.orphaned := NEW.parent IS NULL"), "DELETE FROM nodes WHERE orphaned"),
    (
        trigger("AFTER UPDATE", "nodes", f"IF NEW.archived > OLD.archived THEN {UNCOUNT.format('nodes')}; END IF"),
        "UPDATE nodes SET archived = true WHERE children = 0",
    ),
    (
        "CREATE FUNCTION mark(int) RETURNS void LANGUAGE sql AS 'UPDATE nodes SET orphaned = children = 0 WHERE id = $1';"
        + trigger("AFTER UPDATE OF archived", "nodes", UNCOUNT.format("nodes"))
        + trigger("AFTER UPDATE OF children", "nodes", "PERFORM mark(NEW.id)", prefix="mark"),
        "UPDATE nodes SET archived = true WHERE NOT archived AND (orphaned OR id = 5)",
    ),
    (
        SELF_KEY + trigger("AFTER UPDATE OF parent", "nodes", "UPDATE nodes SET orphaned = true WHERE parent = NEW.id"),
        "DELETE FROM nodes WHERE orphaned",
    ),
    (
        "CREATE FUNCTION count_of(int) RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN children FROM tallies WHERE id = $1; END';"
        + TALLY,
        TALLIED.format("WHERE count_of(t.id) = 0"),
    ),
    (
        "CREATE TABLE arcs (node int REFERENCES nodes ON DELETE CASCADE, parent int) PARTITION BY LIST (node);"
        "CREATE TABLE other_arcs PARTITION OF arcs DEFAULT; INSERT INTO arcs TABLE edges;",
        "DELETE FROM nodes WHERE id NOT IN (SELECT parent FROM other_arcs)",
    ),
    (COUNT_OF.format("RETURN children FROM tallies WHERE id = $1") + TALLY, COUNTED),
    (COUNT_OF.format("RETURN count(*) FROM nodes WHERE parent = $1"), COUNTED),
    (COUNT_OF.format("RETURN count(*) FROM edges WHERE parent = $1"), COUNTED),
    (
        COUNT_OF.format("n := trim(' ' FROM $1::text); RETURN children FROM tallies WHERE id IS NOT DISTINCT FROM n") + TALLY,
        TALLIED.format("WHERE count_of(t.id) = 0"),
    ),
    (SHARES + trigger("AFTER DELETE", "nodes", UNCOUNT.format("shares")), SHARED),
    (SHARES + trigger("AFTER DELETE", "edges", f"{UNCOUNT.format('first_shares')}; {UNCOUNT.format('shares')}"), SHARED),
    (
        "ALTER TABLE nodes ADD is_leaf bool GENERATED ALWAYS AS (children = 0) STORED;"
        + trigger("AFTER UPDATE OF archived", "nodes", UNCOUNT.format("nodes")),
        "UPDATE nodes SET archived = true WHERE is_leaf AND NOT archived",
    ),
    (PARTITIONED + trigger("AFTER DELETE", "nodes", UNCOUNT.format("other_nodes")), "DELETE FROM nodes WHERE children = 0"),
    (PARTITIONED + trigger("AFTER DELETE", "nodes", UNCOUNT.format("nodes")), "DELETE FROM other_nodes WHERE children = 0"),
    (PARTITIONED + trigger("AFTER DELETE", "other_nodes", UNCOUNT.format("nodes")), "DELETE FROM nodes WHERE children = 0"),
    (PARTITIONED, "DELETE FROM nodes WHERE id NOT IN (SELECT parent FROM other_nodes WHERE parent > 0)"),
    (
        PARTITIONED + "CREATE TABLE arcs (node int REFERENCES nodes ON DELETE CASCADE, parent int);"
        "INSERT INTO arcs SELECT id, parent FROM nodes WHERE id > 1;",
        "DELETE FROM other_nodes WHERE id NOT IN (SELECT parent FROM arcs)",
    ),
)
BLOG = (
    """
CREATE TABLE users (id int PRIMARY KEY, code text UNIQUE, words int);
CREATE TABLE posts (id int PRIMARY KEY, title text, slug text, touched date, hidden date, code text REFERENCES users (code) ON UPDATE CASCADE,
                    author int REFERENCES users ON DELETE SET NULL, words int GENERATED ALWAYS AS (length(title)) STORED);
CREATE TABLE comments (id int PRIMARY KEY, post int REFERENCES posts ON DELETE CASCADE, body text, touched date, hidden date);
CREATE TABLE votes (comment int REFERENCES comments ON DELETE CASCADE);
CREATE FUNCTION slugify(text) RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT trim(both '-' FROM lower($1))$$;
CREATE FUNCTION excerpt(text) RETURNS text LANGUAGE plpgsql IMMUTABLE
  AS 'DECLARE posts text := $1; BEGIN RETURN CASE WHEN $1 IS DISTINCT FROM posts THEN $1 ELSE trim(FROM posts) END; END';
CREATE TABLE pages (id int PRIMARY KEY, title text, search text, touched date);
"""
    + trigger("AFTER UPDATE OF hidden", "posts", "UPDATE comments SET hidden = NEW.hidden WHERE post = NEW.id")
    + trigger("AFTER UPDATE OR DELETE", "comments", "UPDATE posts SET touched = now() WHERE id = coalesce(NEW.post, OLD.post)")
    + trigger("AFTER DELETE", "votes", "UPDATE comments SET touched = now() WHERE id = OLD.comment")
    + trigger("BEFORE UPDATE", "pages", "NEW.touched := now()")
    + trigger("AFTER UPDATE OF title", "pages", "UPDATE pages SET search = NEW.title WHERE id = NEW.id", prefix="index")
)
BESIDE_ORDINARY_TRIGGERS = (
    "DELETE FROM comments WHERE hidden < '2020-01-01'",
    "UPDATE comments SET body = 'empty' WHERE body = '' AND hidden IS NULL",
    "UPDATE posts SET slug = slugify(title) WHERE touched IS NULL",
    "DELETE FROM posts WHERE touched < '2020-01-01'",
    "UPDATE posts SET hidden = '2020-01-01', slug = slugify(title) WHERE slug IS NULL",
    "UPDATE pages SET title = 'old' WHERE touched < '2020-01-01'",
    "UPDATE posts SET hidden = '2020-01-01', slug = excerpt(title) WHERE slug IS NULL",
    "DELETE FROM users WHERE words = 0",
    "UPDATE users SET code = lower(code) WHERE code <> lower(code)",
)
RECODE = "UPDATE countries SET code = country || '!' FROM cities WHERE country_id = countries.id;\n"
RANKED = "SELECT id, row_number() OVER (PARTITION BY product ORDER BY id) AS n FROM prices"
SAFE = (
    "DELETE FROM prices WHERE cents < 30",
    "DELETE FROM prices WHERE id NOT IN (SELECT min(id) FROM prices GROUP BY product)",
    "DELETE FROM prices WHERE cents > 50 AND id NOT IN (SELECT max(p.id) FROM prices p GROUP BY p.product)",
    "DELETE FROM prices a WHERE id <> (SELECT min(id) FROM prices b WHERE b.product = a.product)",
    "DELETE FROM prices WHERE id NOT IN (SELECT DISTINCT ON (product) id FROM prices ORDER BY product, cents DESC)",
    "DELETE FROM prices a USING prices b WHERE a.product = b.product AND a.id > b.id",
    "DELETE FROM prices a WHERE EXISTS (SELECT 1 FROM prices b WHERE b.product = a.product AND b.id > a.id)",
    f"DELETE FROM prices WHERE id IN (SELECT id FROM ({RANKED}) r WHERE r.n > 1)",
    f"WITH r AS ({RANKED}) DELETE FROM prices USING r WHERE prices.id = r.id AND n > 1",
    "DELETE FROM prices WHERE NOT EXISTS (SELECT FROM offers WHERE price_id = prices.id)",
    "DELETE FROM prices WHERE id NOT IN (SELECT price_id FROM offers)",
    "DELETE FROM prices WHERE id IN (SELECT earlier FROM links WHERE earlier IS NOT NULL AND earlier < 3)",
    LINKED.format("WHERE earlier IN (1, 2) OR earlier BETWEEN 5 AND 6"),
    LINKED.format("JOIN generate_series(1, 2) g ON g = l.earlier"),
    "DELETE FROM prices WHERE NOT EXISTS (SELECT FROM notes WHERE about = prices.id)",
    "DELETE FROM prices WHERE id NOT IN (SELECT about FROM notes WHERE about IS NOT NULL)",
    "DELETE FROM prices WHERE NOT EXISTS (SELECT FROM notes WHERE about = prices.id)"
    " AND id NOT IN (SELECT about FROM generate_series(3, 4) about)",
    "UPDATE prices SET is_old = true WHERE NOT is_old AND id NOT IN (SELECT max(id) FROM prices GROUP BY product)",
    "UPDATE prices a SET cents = b.product FROM prices b WHERE b.id = a.parent",
)
UNSAFE = (
    "DELETE FROM prices WHERE id IN (SELECT max(id) FROM prices GROUP BY product)",
    "DELETE FROM prices USING (SELECT max(id) AS id FROM prices GROUP BY product) m WHERE prices.id = m.id",
    "DELETE FROM prices WHERE id IN (SELECT id FROM prices ORDER BY id LIMIT 2)",
    "DELETE FROM prices WHERE cents > (SELECT avg(cents) FROM prices)",
    "DELETE FROM prices WHERE id NOT IN (SELECT min(id) FROM prices GROUP BY product HAVING count(*) > 1)",
    "DELETE FROM prices WHERE id NOT IN (SELECT min(cents) / 10 + 1 FROM prices)",
    "DELETE FROM prices a WHERE NOT EXISTS (SELECT FROM prices b WHERE b.id = a.id + 1)",
    "DELETE FROM prices a USING prices b LEFT JOIN prices c ON c.id = b.id + 1 WHERE a.id = b.id AND c.id IS NULL",
    f"WITH r AS ({RANKED}) DELETE FROM prices USING r WHERE prices.id = r.id AND n = 1",
    "DELETE FROM prices WHERE id IN (SELECT id FROM newest)",
    "DELETE FROM prices USING generate_series(1, 12) g (id) WHERE g.id = prices.id + 1"
    " AND NOT EXISTS (SELECT FROM offers WHERE price_id = g.id)",
    "DELETE FROM prices WHERE id = last_price()",
    "DELETE FROM prices WHERE id = (SELECT max(price_id) FROM offers)",
    "DELETE FROM prices WHERE NOT EXISTS (SELECT FROM offers WHERE price_id > prices.id)",
    "DELETE FROM prices WHERE id + 1 NOT IN (SELECT price_id FROM offers)",
    "DELETE FROM prices WHERE parent IS NULL",
    "DELETE FROM prices WHERE id IN (SELECT price_id FROM links WHERE earlier IS NULL)",
    LINKED.format("WHERE NOT EXISTS (SELECT FROM generate_series(1, 20) g WHERE g = l.earlier)"),
    LINKED.format("LEFT JOIN generate_series(1, 20) g ON g = l.earlier WHERE g IS NULL"),
    LINKED.format("LEFT JOIN (SELECT n AS earlier, n FROM generate_series(1, 20) n) g USING (earlier) WHERE n IS NULL"),
    LINKED.format("WHERE NOT (earlier IS NOT NULL)"),
    LINKED.format("WHERE (earlier > 0) IS NOT TRUE"),
    LINKED.format("WHERE CASE WHEN earlier > 0 THEN false ELSE true END"),
    "DELETE FROM prices WHERE followers = 0",
    "UPDATE prices SET is_old = true WHERE id IN (SELECT min(id) FROM prices WHERE NOT is_old GROUP BY product)",
    "UPDATE prices a SET is_old = true FROM prices b WHERE b.id = a.parent AND (b.is_old OR b.id = 1)",
    "UPDATE prices SET cents = 0 WHERE id IN (SELECT id FROM prices ORDER BY turn, id LIMIT 2)",
    "UPDATE prices SET cents = gross",
)


class SecondRun(StepsTest):
    settings = SECOND_FORMAT

    def second_run_changes_rows(self, project, statement, table="prices"):
        with psycopg.connect(project.env["DATABASE_URL"]) as session, session.transaction(force_rollback=True):
            first, second = [(session.execute(statement), session.execute(f"TABLE {table} ORDER BY id").fetchall())[1] for _ in range(2)]
        return first != second

    def test_only_what_is_safe_runs_in_both_stages(self):
        project = self.started(base=PRICES)
        for statement in SAFE + UNSAFE:
            with self.subTest(statement):
                self.assertEqual(self.second_run_changes_rows(project, statement), statement in UNSAFE)
                (project.root / STEPS).unlink(missing_ok=True)
                (project.root / SOURCE).write_text(f"{statement};\n")
                answered = project.run("split", SOURCE, "--stage", "both")
                self.ends(
                    0 if statement in SAFE else 65, answered, "runs before the deployment and again" if statement in SAFE else "second run"
                )

    def test_a_delete_that_reads_its_cascade_runs_whole(self):
        project = self.started(base=PRICES.replace(" REFERENCES prices ON DELETE SET NULL);", ");"))
        childless = "DELETE FROM prices WHERE NOT EXISTS (SELECT FROM offers WHERE price_id = prices.id);\n"
        self.ends(0, self.split(project, childless, "--stage", "both"), "cannot run in batches: it also uses offers")
        self.deploy(project)
        self.assertEqual(project.sql("SELECT count(*), max(id) FROM prices"), [(6, 6)])

    def test_an_update_that_reads_its_cascade_runs_neither_twice_nor_in_batches(self):
        project = self.started(base=COUNTRIES)
        (project.root / SOURCE).write_text(RECODE)
        self.ends(65, project.run("split", SOURCE, "--stage", "both"), "second run")
        (project.root / SOURCE).write_text("-- syzygy:backfill\n" + RECODE)
        self.ends(65, project.run("check"), "cannot run in batches: it also uses cities")

    def test_a_delete_does_not_set_off_an_update_action(self):
        project = self.started(base=COUNTRIES)
        unseen = "DELETE FROM countries WHERE NOT EXISTS (SELECT FROM sights WHERE country_id = countries.id);\n"
        self.assertNotIn("cannot run in batches", self.ends(0, self.split(project, unseen, "--stage", "both")).err)
        self.deploy(project)
        self.assertEqual(project.sql("SELECT id FROM countries"), [(1,)])

    def test_only_check_stops_batches_that_read_a_counter_of_their_cascade(self):
        project = self.started(base=PRICES.replace(" REFERENCES prices ON DELETE SET NULL);", ");"))
        (project.root / SOURCE).write_text("-- syzygy:backfill\nDELETE FROM prices WHERE followers = 0;\n")
        self.ends(65, project.run("check"), "the trigger unfollow may change other rows", "no batch changes what a later one")
        self.deploy(project)  # it is a guess, so a merged backfill still runs

    def test_triggers_that_the_statement_cannot_notice_leave_it_in_batches(self):
        for base, statements in ((CARTS, UNNOTICED), (BLOG, BESIDE_ORDINARY_TRIGGERS)):
            project = self.started(base=base)
            for statement in statements:
                with self.subTest(statement):
                    (project.root / STEPS).unlink(missing_ok=True)
                    self.ends(0, self.split(project, f"{statement};\n", "--stage", "both"), "runs in batches")
                    self.ends(0, project.run("check"))

    def test_the_triggers_of_a_parent_leave_a_partition_in_batches(self):
        own_row = trigger("AFTER UPDATE OF children", "nodes", "UPDATE nodes SET parent = NULL WHERE id = NEW.id")
        once = trigger("AFTER UPDATE", "nodes", "DELETE FROM nodes WHERE parent < 0", prefix="prune").replace("EACH ROW", "EACH STATEMENT")
        for triggers in (own_row, once):
            with self.subTest(triggers):
                project = self.started(base=NODES + PARTITIONED + triggers)
                (project.root / SOURCE).write_text("-- syzygy:backfill\nUPDATE other_nodes SET children = 0 WHERE children IS NULL;\n")
                self.ends(0, project.run("check"))
                self.ends(0, self.deploy(project))

    def test_only_check_stops_batches_that_read_their_table_without_select(self):
        project = self.started(base=NODES + COUNT_OF.format("RETURN count(*) FROM nodes WHERE parent = $1"))
        recount = "UPDATE nodes SET children = count_of(id);\n"
        self.ends(0, self.split(project, recount, "--stage", "post_deploy"), "cannot run in batches: it also uses nodes")
        (project.root / STEPS).unlink(missing_ok=True)
        (project.root / SOURCE).write_text(f"-- syzygy:backfill\n{COUNTED};\n")
        self.ends(65, project.run("check"), "it also uses nodes through a view or function")
        self.ends(0, self.deploy(project))  # a merged backfill still runs

    def test_a_trigger_for_other_columns_does_not_prevent_a_second_run(self):
        project = self.started(base=NODES + trigger("AFTER UPDATE OF parent", "nodes", UNCOUNT.format("nodes")))
        statement = "UPDATE nodes SET archived = true WHERE children = 0"
        self.assertFalse(self.second_run_changes_rows(project, statement, "nodes"))
        self.ends(0, self.split(project, f"{statement};\n", "--stage", "both"), "runs before the deployment and again")

    def test_a_routine_that_a_trigger_calls_is_followed(self):
        project = self.started(base=CARTS)
        (project.root / SOURCE).write_text("DELETE FROM carts WHERE owner IN (SELECT id FROM owners WHERE items < 3);\n")
        self.ends(65, project.run("split", SOURCE, "--stage", "both"), "may change the result of table owners")

    def test_a_statement_that_reads_a_hidden_counter_runs_neither_twice_nor_in_batches(self):
        for additions, statement in HIDDEN_COUNTERS:
            with self.subTest(additions):
                project = self.started(base=NODES + additions)
                self.assertTrue(self.second_run_changes_rows(project, statement, "nodes"))
                (project.root / SOURCE).write_text(f"{statement};\n")
                self.ends(65, project.run("split", SOURCE, "--stage", "both"), "second run")
                (project.root / SOURCE).write_text(f"-- syzygy:backfill\n{statement};\n")
                self.ends(65, project.run("check"), "backfill-obstacle")

    def test_neither_lint_nor_split_proposes_batches_that_check_stops(self):
        recount = "CREATE FUNCTION recount(int) RETURNS void LANGUAGE sql AS 'UPDATE nodes SET children = 0 WHERE id = $1';"
        project = self.started(base=NODES + recount + trigger("AFTER UPDATE OF archived", "nodes", "PERFORM recount(NEW.parent)"))
        (project.root / SOURCE).write_text("UPDATE nodes SET archived = children = 0;\n")
        self.assertIn("Run it from a script", project.run("lint").out)
        split = project.run("split", SOURCE, "--stage", "post_deploy")
        self.ends(0, split, "cannot run in batches: the trigger on_nodes may change other rows")

    def test_check_offers_it_only_then(self):
        project = self.started(base=PRICES)
        for statement in (SAFE[1], UNSAFE[0]):
            (project.root / SOURCE).write_text(f"{statement};\n")
            self.assertEqual("--stage both" in self.ends(65, project.run("check")).out, statement in SAFE)


if __name__ == "__main__":
    unittest.main()
