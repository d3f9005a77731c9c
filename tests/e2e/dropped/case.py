"""A project without settings, whose database belongs to a role without special privileges."""

from ..support import autovacuum
from ..support.postgres import superuser_url
from ..support.project import ProjectTest

USERS = """CREATE TABLE users (id serial PRIMARY KEY, name text NOT NULL, fax varchar(20) DEFAULT 'none');
INSERT INTO users (name, fax) VALUES ('ann', '111'), ('bob', NULL), ('cy', '333');
"""
FAXES = [(1, "111"), (2, None), (3, "333")]
POST = "-- syzygy:stage post_deploy\n"
OUTSIDE = "-- syzygy:no-transaction\n"
DROP_FAX = "ALTER TABLE users DROP COLUMN fax;\n"
REFUSED = 65
FAILED = 80


class DroppedTest(ProjectTest):
    def setUp(self):
        super().setUp()
        self.app = self.project(postgres=True)
        self.configure()
        self.superuser = superuser_url(self.app.site.database)
        self.database = self.superuser.rsplit("/", 1)[1]
        self.owner = self.role("owner")
        self.admin(f"ALTER DATABASE {self.database} OWNER TO {self.owner}")
        self.app.env["DATABASE_URL"] = self.url_of(self.owner)
        self.sql, self.run_cli, self.applied = self.app.sql, self.app.run, 0

    def configure(self, *lines):
        (self.app.root / "syzygy.toml").write_text("\n".join(['dir = "migrations"', *lines, ""]))

    def admin(self, statement):
        return self.postgres.administer(statement, self.database)

    def role(self, name):
        self.admin(f"CREATE ROLE {name}_{self.database} LOGIN")
        return f"{name}_{self.database}"

    def url_of(self, role):
        return self.postgres.url_of(self.database, role)

    def write(self, text):
        """Writes the next migration, or replaces the one that has not been applied."""
        self.app.site.write(**{f"m{self.applied + 1:04}_m": text})

    def migrate(self, text, *flags, code=0, said=(), **env):
        self.write(text)
        ended = self.ends(code, self.run_cli("migrate", "--local", *flags, **env), *said)
        self.applied += code == 0
        return ended

    def copies(self):
        return self.app.json("dropped")["copies"]

    def kept(self):
        return sorted((",".join(copy["objects"]), copy["rows"]) for copy in self.copies())

    def states(self):
        return [copy["state"] for copy in self.copies()]

    def restore(self, *arguments, code=0, said=(), **env):
        return self.ends(code, self.run_cli("dropped", "restore", *arguments, **env), *said)

    def follow(self, ended, command):
        return self.ends(0, self.app.shell(self.suggestion(ended, command)))

    def run_script(self, ended):
        """Runs the statements with which a message ends, if it has any."""
        text = ended.err if ended.code else ended.out
        _, found, script = text.partition(":\n  ")
        if found:
            self.sql(script)

    def faxes(self, column="fax"):
        return self.sql(f"SELECT id, {column} FROM users ORDER BY id")

    def columns(self, table="users"):
        query = f"SELECT attname FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum"
        return [name for (name,) in self.sql(query)]


class VacuumedTest(DroppedTest):
    """Runs beside an eager autovacuum, which takes locks and removes old row versions."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        autovacuum.hasten(cls.postgres)

    def setUp(self):
        super().setUp()
        self.addCleanup(self.postgres.drop_database, self.database)

    def await_autovacuum(self):
        with self.postgres.connect(self.database, self.owner) as connection:
            self.assertTrue(autovacuum.vacuumed(connection), "autovacuum has visited no table")
