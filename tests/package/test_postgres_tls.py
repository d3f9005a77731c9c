"""The packaged client verifies a PostgreSQL server against the system's certificate authorities (sslrootcert=system, new in libpq 16)."""

import shutil
import subprocess
from pathlib import Path

from tests.e2e.support.certificates import self_signed
from tests.e2e.support.postgres import SUPERUSER, Postgres
from tests.e2e.support.processes import wait_until
from tests.package.system import PackageTest, built


class SystemAuthoritiesTest(PackageTest):
    @classmethod
    def setUpClass(cls):
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.certificate, key = self_signed(f"{cls.postgres.data}/server", "localhost")
        shutil.chown(key, "postgres")
        with cls.postgres.connect("postgres", SUPERUSER) as connection:
            connection.execute("ALTER SYSTEM SET ssl = on")
            connection.execute("SELECT pg_reload_conf()")
        wait_until("PostgreSQL uses TLS", cls.uses_tls)

    @classmethod
    def uses_tls(cls):
        with cls.postgres.connect("postgres") as connection:
            return connection.pgconn.ssl_in_use

    def prepare(self, system, database):
        self.postgres.create_database(database)
        for path, text in (("etc/hosts", "127.0.0.1 localhost\n"), ("migrations/0001_ferries.sql", "CREATE TABLE ferries (id int);\n")):
            Path(system.root, path).parent.mkdir(exist_ok=True)
            Path(system.root, path).write_text(text)

    def with_tarball(self, database):
        system = self.system()
        prefix = Path(system.root, "usr/local")
        prefix.mkdir(parents=True)
        subprocess.run(["tar", "-xzf", built("syzygy-*.tar.gz"), "-C", prefix, "--strip-components=1"], check=True)
        self.prepare(system, database)
        return system

    def trust(self, system, path):
        Path(system.root, path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(self.certificate, Path(system.root, path))

    def url(self, database, host="localhost", options="sslmode=verify-full&sslrootcert=system"):
        return f"postgresql://postgres@{host}:{self.postgres.port}/{database}?{options}"

    def migrate(self, url):
        return "syzygy", "migrate", "--local", "--dir", "/migrations", "--database", url, "--connect-timeout", "2s"

    def assert_refused(self, system, url, reason):
        done = system.run(*self.migrate(url))
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(reason, done.stdout)

    def assert_applied(self, database):
        with self.postgres.connect(database) as connection:
            self.assertEqual(connection.execute("SELECT count(*) FROM ferries").fetchall(), [(0,)])

    def test_the_tarball_accepts_only_a_trusted_certificate_for_the_host(self):
        system = self.with_tarball("tarball")
        self.assert_refused(system, self.url("tarball"), "certificate verify failed")
        self.trust(system, "etc/ssl/certs/ca-certificates.crt")
        self.assert_refused(system, self.url("tarball", host="127.0.0.1"), "does not match host name")
        self.must(system, *self.migrate(self.url("tarball")))
        self.assert_applied("tarball")

    def test_ssl_cert_file_names_other_authorities(self):
        system = self.with_tarball("variable")
        self.trust(system, "authorities.crt")
        self.must(system, "env", "SSL_CERT_FILE=/authorities.crt", *self.migrate(self.url("variable")))
        self.assert_applied("variable")

    def test_the_connection_options_of_libpq_17_are_accepted(self):
        system = self.with_tarball("options")
        options = "sslnegotiation=postgres&require_auth=none&load_balance_hosts=random"
        self.must(system, *self.migrate(self.url("options", options=options)))
        self.assert_applied("options")

    def test_the_debian_package_follows_update_ca_certificates(self):
        system = self.system("bookworm")
        self.must(system, "dpkg", "--install", system.put(built("syzygy_*.deb")))
        self.prepare(system, "deb")
        self.assert_refused(system, self.url("deb"), "certificate verify failed")
        self.trust(system, "usr/local/share/ca-certificates/test.crt")
        self.must(system, "update-ca-certificates")
        self.must(system, *self.migrate(self.url("deb")))
        self.assert_applied("deb")
