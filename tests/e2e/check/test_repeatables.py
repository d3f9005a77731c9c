"""`check` and `split` know the objects of Flyway's R__ files, and what they advise ships on PostgreSQL."""

from ..support.project import ProjectTest
from ..support.repository import Repository, advice

SETTINGS = 'dir = "migrations"\nformat = "flyway"\nsteps_files = true\n[lint.severity]\nprepared-result-type = "off"\n'
TABLE = "CREATE TABLE booking (id int PRIMARY KEY, title varchar(40), seats int);\nINSERT INTO booking VALUES (1, 'a', 2);\n"
DROP = "DROP VIEW IF EXISTS search;\n"
WIDEN = "ALTER TABLE booking ALTER title TYPE varchar(80);\n"
RENAME = "ALTER TABLE booking RENAME title TO subject;\n"
PRE = "-- syzygy:stage pre_deploy\n"
POST = "-- syzygy:stage post_deploy\n"
AGAIN = "-- again\n"
TOP = "CREATE OR REPLACE VIEW top AS SELECT id FROM search;\n"
FEE = "CREATE OR REPLACE FUNCTION fee(n int) RETURNS int LANGUAGE sql AS 'SELECT n';\n"
STAMP = """CREATE OR REPLACE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.seats := 1; RETURN NEW; END';
DROP TRIGGER IF EXISTS stamp ON booking;
CREATE TRIGGER stamp BEFORE INSERT ON booking FOR EACH ROW EXECUTE FUNCTION stamp();
"""


def view(columns="id, title, seats"):
    return f"CREATE OR REPLACE VIEW search AS SELECT {columns} FROM booking;\n"


class Branch(ProjectTest):
    def start(self, deployed=False, settings="", **files):
        self.app = self.project(deployed)
        (self.app.root / "syzygy.toml").write_text(settings + SETTINGS)
        self.write(**{"V1__booking": TABLE, "R__search": view(), **files})
        self.author = Repository(self.app.root)
        self.author.commit()
        if deployed:
            self.ends(0, self.app.run("migrate", "--local"))

    def write(self, **files):
        for name, text in files.items():
            (self.app.dir / f"{name}.sql").write_text(text)

    def asks(self, *words, **files):
        self.write(**files)
        self.ends(65, self.author.run("syzygy split"), *words)
        return self.ends(65, self.author.run("syzygy check"), *words)

    def passes(self, **files):
        self.write(**files)
        for command in ("syzygy split", "syzygy check"):
            self.author.must(command)

    def ships(self, old="SELECT title FROM search", new="SELECT title FROM search", **files):
        self.passes(**files)
        self.ends(0, self.app.run("migrate", "--local", "--pre-deploy"))
        self.assertTrue(self.app.sql(old) and self.app.sql(new))
        self.ends(0, self.app.run("migrate", "--local", "--post-deploy"))
        fresh = self.project(True)
        self.ends(0, fresh.run("migrate", "--local", "--dir", str(self.app.dir)))
        for query in (new, "SELECT viewname, definition FROM pg_views WHERE schemaname = 'public' ORDER BY 1"):
            self.assertEqual(self.app.sql(query), fresh.sql(query))


class FlywaysOrder(Branch):
    def test_the_advised_name_ships(self):
        self.start(True)
        name = advice(self.asks("Syzygy runs R__search2.sql before R__search.sql", "1 problem", R__search2=TOP), "R__search_then")
        (self.app.dir / "R__search2.sql").rename(self.app.dir / name)
        self.ships()

    def test_a_merged_file_can_be_renamed(self):
        self.start(R__search2=TOP)
        self.passes(V2__guest="CREATE TABLE guest (id int);")
        self.asks("R__search_then_search2.sql", R__search=view() + AGAIN)
        (self.app.dir / "R__search2.sql").rename(self.app.dir / "R__search_then_search2.sql")
        self.passes()

    def test_only_an_order_that_may_fail_is_reported(self):
        self.start()
        self.passes(R__search2=FEE, R__t9=TOP, R__t10="CREATE OR REPLACE VIEW best AS SELECT id FROM top;")
        grant = "GRANT SELECT ON ALL TABLES IN SCHEMA public TO PUBLIC;"
        asked = self.asks("runs R__t8.sql before R__t10.sql", R__t8=grant)
        self.passes(R__t8=advice(asked, "-- syzygy:ignore").replace("REASON", "best is private") + "\n" + grant)


class AdviceShips(Branch):
    def test_a_stage_does_not_accept_lost_grants(self):
        grant = "GRANT SELECT ON ALL TABLES IN SCHEMA public TO PUBLIC;\n"
        self.start(True, R__usage=grant)
        narrower = POST + DROP + view("id, title")
        self.asks("view-loses-grants", R__search=narrower, R__usage=grant + AGAIN)
        self.ends(0, self.app.run("migrate", "--local", "--pre-deploy", "--plan"))
        self.ships(R__search=narrower + "GRANT SELECT ON search TO PUBLIC;\n", R__usage=grant)
        self.assertEqual(self.app.sql("SELECT has_table_privilege('public', 'search', 'SELECT')"), [(True,)])

    def test_a_type_change_under_a_view(self):
        for change in (WIDEN, "ALTER TABLE booking ALTER seats TYPE bigint;\n"):
            with self.subTest(change):
                self.start(True)
                self.asks("PostgreSQL will refuse to change the type", "view search of R__search.sql", V2__type=change)
                self.asks("that file is unchanged", V2__type=DROP + change)
                self.asks("missing until R__search.sql", "copy the definition of view search", R__search=view() + AGAIN)
                self.ships(V2__type=DROP + change + view())

    def test_a_view_needs_a_function_and_its_grants(self):
        priced, grant = view("id, title, fee(seats) AS price"), "GRANT SELECT ON search TO PUBLIC;\n"
        self.start(True, R__fee=FEE, R__search=priced + grant)
        self.asks("Above that, copy function fee", V2__type=DROP + WIDEN)
        self.write(V2__type=DROP + WIDEN + FEE + priced)
        self.ends(65, self.author.run("syzygy check"), "view-loses-grants")
        self.ships(V2__type=DROP + WIDEN + FEE + priced + grant)

    def test_a_rename_under_a_view(self):
        self.start(True)
        edited = view("id, subject AS title, seats")
        self.asks("still names column title", V2__rename=RENAME)
        for marker in ("", "-- syzygy:depends none\n"):
            self.assertNotIn("syzygy:depends", self.asks("must follow", POST, R__search=marker + edited).out)
        self.ships(R__search=POST + edited)
        self.author.commit()
        wider = view("id, subject AS title, seats, 1 AS rank")
        self.asks("marker of an earlier edit", PRE, R__search=POST + wider)
        self.ships(new="SELECT rank FROM search", R__search=PRE + wider)

    def test_a_rename_under_a_trigger_function(self):
        stamp = STAMP.replace("NEW.seats := 1", "NEW.title := lower(NEW.title)")
        edited = stamp.replace("title", "subject")
        self.start(True, R__search=stamp)
        self.asks("function stamp still names column title", V2__rename=RENAME + edited.splitlines()[0])
        self.asks("must follow", POST, R__search=edited)
        (self.app.dir / "V2__rename.steps").unlink()
        self.ends(65, self.author.run("syzygy split"), "copy that statement", POST)
        insert = "INSERT INTO booking (id, {0}) SELECT max(id) + 1, 'B' FROM booking RETURNING {0}"
        self.ships(insert.format("title"), insert.format("subject"), R__search=POST + edited)

    def test_a_function_cannot_be_replaced(self):
        self.start(True, R__fee=FEE)
        drop = "DROP ROUTINE IF EXISTS fee(int4);\n"
        renamed = FEE.replace("(n ", "(m ").replace("SELECT n", "SELECT m")
        for edited in (FEE.replace("RETURNS int", "RETURNS bigint"), renamed):
            self.asks("refuse to replace function fee", drop, R__fee=edited)
        self.ships("SELECT fee(1)", "SELECT fee(m => 1)", R__fee=PRE + drop + renamed)

    def test_a_renamed_table(self):
        for stage in ("pre_deploy", "post_deploy"):
            with self.subTest(stage):
                self.start(True)
                self.write(V2__rename="ALTER TABLE booking RENAME TO stay;\n")
                self.ends(65, self.author.run(f"syzygy split --bridge-renames --stage {stage}"), "still names table booking")
                self.ships(R__search=POST + view().replace("booking", "stay"))

    def test_a_dropped_column(self):
        self.start(True)
        drop, narrow = "ALTER TABLE booking DROP title;\n", view("id, seats")
        self.asks("PostgreSQL will refuse to drop column title", V2__drop=drop)
        self.asks("lacks column title", V2__drop=DROP + drop, R__search=narrow)
        self.asks("Does old code read column title", R__search=DROP + narrow)
        self.asks("missing until", R__search=POST + DROP + narrow)
        self.asks(POST, V2__drop=DROP + drop + narrow)
        self.ships(new="SELECT seats FROM search", V2__drop=POST + DROP + drop + narrow)


class Questions(Branch):
    def test_an_answer_covers_one_edit(self):
        self.start(R__search=PRE + DROP + view())
        asked = self.asks("without column seats", R__search=PRE + DROP + view("id, title"))
        comment = advice(asked, "-- syzygy:ignore").replace("REASON", "only title is read") + "\n"
        self.passes(R__search=PRE + DROP + comment + view("id, title"))
        self.assertNotIn("bad-ignore", self.author.must("syzygy check"))
        self.author.commit()
        self.asks("without column title", R__search=PRE + DROP + comment + view("id"))

    def test_a_function_gains_a_parameter_under_an_earlier_marker(self):
        text = "DROP FUNCTION IF EXISTS fee;\n" + FEE
        self.start(R__fee=PRE + text)
        self.passes(R__fee=PRE + text.replace("n int", "n int, m int DEFAULT 0"))
        required = text.replace("n int", "n int, m int")
        asked = self.asks("Does old code call function fee", R__fee=PRE + required)
        self.passes(R__fee=PRE + advice(asked, "-- syzygy:ignore") + "\n" + required)

    def test_another_spelling_of_a_result(self):
        for old, new in (("int", "integer"), ("numeric(9, 2)", "decimal"), ("SETOF booking", "SETOF public.booking")):
            with self.subTest(new):
                self.start(R__fee=FEE.replace("RETURNS int", f"RETURNS {old}"))
                self.passes(R__fee=FEE.replace("RETURNS int", f"RETURNS {new}"))

    def test_a_versioned_file_narrows_the_view(self):
        self.start()
        self.write(V2__narrow=DROP + view("id"))
        self.ends(65, self.author.run("syzygy check"), "without columns title, seats")

    def test_what_a_drop_removes(self):
        for statement, removed in {
            "DROP VIEW search CASCADE;": "view top",
            "ALTER TABLE booking DROP title CASCADE;": "view top",
            "DROP VIEW plain CASCADE;": "view outermost",
            "DROP TABLE booking CASCADE;": "trigger stamp",
            "DROP FUNCTION stamp CASCADE;": "trigger stamp",
            "DROP TRIGGER stamp ON booking;": "trigger stamp",
            "DROP FUNCTION IF EXISTS fee(integer);": "function fee",
        }.items():
            with self.subTest(statement):
                self.start(
                    V2__views="CREATE VIEW plain AS SELECT 1 AS n; CREATE VIEW middle AS SELECT n FROM plain;",
                    R__top=TOP + FEE + STAMP + "CREATE OR REPLACE VIEW outermost AS SELECT n FROM middle;",
                )
                self.asks(f"removes {removed}, and R__top.sql will not create it again", V3__drop=statement)

    def test_a_function_returns_the_rows_of_a_view(self):
        self.start(R__top="CREATE OR REPLACE FUNCTION hits(n int) RETURNS SETOF search LANGUAGE sql AS 'TABLE search';")
        self.asks("function hits of R__top.sql depends", V2__again=DROP + view())
        self.asks("removes function hits", V2__again="DROP VIEW search CASCADE;" + view())

    def test_one_file_drops_the_view_of_another(self):
        self.start(R__top=TOP)
        self.asks("refuse to drop view search", R__search=PRE + DROP + view())
        self.asks("removes view top", R__search=PRE + "DROP VIEW search CASCADE;\n" + view())
        self.passes(R__search=PRE + "DROP VIEW IF EXISTS top, search;\n" + view() + TOP)

    def test_a_file_that_runs_too_early_or_has_only_moved(self):
        self.start()
        self.asks("runs before this statement", V2__drop=DROP, R__search=view() + AGAIN)
        self.author.must("cd migrations; git checkout R__search.sql; mkdir views; mv R__search.sql views")
        self.asks("is unchanged")

    def test_a_deleted_file_leaves_its_view(self):
        self.start()
        (self.app.dir / "R__search.sql").unlink()
        self.asks("refuse to drop column title", V2__drop="ALTER TABLE booking DROP title;")
        self.passes(V2__drop=DROP + "ALTER TABLE booking DROP title;")

    def test_a_trigger_function_names_a_dropped_column(self):
        self.start(R__search=STAMP)
        self.asks("broken-trigger", V2__drop="ALTER TABLE booking DROP seats;")

    def test_harmless_changes(self):
        for files in (
            {"V2__add": "ALTER TABLE booking ADD note text;", "R__search": view("id, title, note")},
            {"V2__drop": "ALTER TABLE booking DROP seats;"},
            {"V2__type": "ALTER TABLE booking ALTER seats TYPE bigint;", "R__search": view()},
            {"V2__overload": "DROP FUNCTION IF EXISTS fee(text);"},
            {"R__fee": FEE.replace("SELECT n", "SELECT n + 1"), "R__top": TOP},
        ):
            with self.subTest(files):
                self.start(R__search=view("id, title"), R__fee=FEE)
                self.passes(**files)

    def test_flyway_runs_at_startup(self):
        self.start(settings="migrates_at_startup = true\n")
        self.passes(R__top=TOP)
        asked = self.asks("repeatableSqlMigrationPrefix", R__search=view() + AGAIN)
        self.passes(R__search=advice(asked, "-- syzygy:ignore") + "\n" + view())

    def test_without_git_no_guard_denies_the_view(self):
        self.start()
        self.write(V2__type=DROP + WIDEN)
        run = self.author.run("rm -rf .git; syzygy split migrations/V2__type.sql")
        self.assertNotIn("no migration has created", run.out + run.err)
        self.assertFalse(list(self.app.dir.glob("*.steps")))
