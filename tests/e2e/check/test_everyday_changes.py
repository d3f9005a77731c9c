"""Everyday changes to sequences, checks and indexes get a question or a warning only where they can do harm."""

from ..support.project import ProjectTest
from ..support.repository import Repository, advice

BASE = """CREATE SEQUENCE keys INCREMENT 20;
ALTER SEQUENCE keys INCREMENT 50;
CREATE TABLE member (id serial PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, role text CONSTRAINT known CHECK (role IN ('a', 'b')));
"""


class EverydayChanges(ProjectTest):
    def split(self, change, postgres=False):
        self.app = self.project(postgres, m0001_base=BASE)
        (self.app.root / "syzygy.toml").write_text('dir = "migrations"\nsteps_files = true\n')
        author = Repository(self.app.root)
        author.commit()
        author.must("cp -r migrations old")
        (self.app.dir / "0002_change.sql").write_text(change)
        return author.run("syzygy split")

    def test_another_increment_asks(self):
        for change, words in {
            "ALTER SEQUENCE keys INCREMENT BY 1;": "from 50 to 1",
            "-- syzygy:stage post_deploy\nALTER SEQUENCE public.keys CACHE 2 INCREMENT -5;": "from 50 to -5",
            "ALTER SEQUENCE member_id_seq AS bigint INCREMENT 5000000000;": "from 1 to 5000000000",
            "ALTER SEQUENCE IF EXISTS elsewhere INCREMENT 2;": "sequence elsewhere to 2",
            "ALTER TABLE member ALTER n SET INCREMENT BY 50;": "column n of table member to 50",
        }.items():
            with self.subTest(change):
                asked = self.ends(65, self.split(change), "changed-increment", words)
                self.ends(0, self.split(advice(asked, "-- syzygy:ignore") + "\n" + change))

    def test_the_same_increment_or_a_new_sequence_does_not(self):
        self.ends(0, self.split("ALTER SEQUENCE keys INCREMENT 50; CREATE SEQUENCE more; ALTER SEQUENCE more INCREMENT 9;"))

    def test_a_looser_check_allows_a_rollback(self):
        change = "ALTER TABLE member DROP CONSTRAINT known, ADD CONSTRAINT known CHECK (role IN ('a', 'b', 'c'));"
        self.ends(0, self.split(change, True), "at any time")
        self.ends(0, self.app.run("migrate", "--local", "--dir", "old"))
        self.ends(0, self.app.run("migrate", "--local", "--pre-deploy"))
        self.assertEqual(self.app.sql("SELECT convalidated FROM pg_constraint WHERE conname = 'known'"), [(True,)])
        self.ends(0, self.app.run("can-deploy", "--dir", "old", "--database", self.app.site.database))

    def test_split_does_not_warn_about_its_own_index(self):
        self.assertNotIn("INVALID", self.ends(0, self.split("CREATE INDEX IF NOT EXISTS by_role ON member (role);")).out)
