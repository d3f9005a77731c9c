"""Each package of dist/, installed in an otherwise empty system, does the main job there: three parties, one applied migration."""

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import venv
from pathlib import Path
from typing import List, Set

from tests.e2e.support.postgres import Postgres
from tests.package.system import DIST, ROOT, PackageTest, System, built

MAIN_JOB = os.path.join(ROOT, "tests", "package", "main_job.sh")
SERVICE = os.path.join(ROOT, "tests", "package", "service.sh")
DONE = "three parties, one applied migration\n"


class MainJobTest(PackageTest):
    def does_the_main_job(self, system: System) -> None:
        self.assertEqual(self.must(system, "/bin/sh", system.put(MAIN_JOB)), DONE)


class TarballTest(MainJobTest):
    def unpack(self, system: System) -> None:
        os.makedirs(system.root + "/usr/local", exist_ok=True)
        subprocess.run(["tar", "-xzf", built("syzygy-*.tar.gz"), "-C", system.root + "/usr/local", "--strip-components=1"], check=True)

    def test_an_older_debian(self) -> None:
        system = self.system("bullseye")
        self.unpack(system)
        self.does_the_main_job(system)

    def test_without_a_c_library(self) -> None:
        system = self.system()
        self.unpack(system)
        self.does_the_main_job(system)

    def test_without_anything(self) -> None:
        system = self.system()
        shutil.rmtree(system.root + "/bin")
        self.unpack(system)
        os.makedirs(system.root + "/migrations")
        with open(system.root + "/migrations/0001_users.sql", "w") as file:
            file.write("CREATE TABLE users (id int);\n")
        said = self.must(system, "/usr/local/bin/syzygy", "plan", "--dir", "/migrations", "--database", "sqlite:///orders.db")
        self.assertIn("0001", said)

    def test_alone_it_says_what_is_missing(self) -> None:
        system = self.system()
        self.unpack(system)
        shutil.rmtree(system.root + "/usr/local/libexec")
        done = system.run("/usr/local/bin/syzygy", "--version")
        self.assertEqual(done.returncode, 126)
        self.assertIn("keep the archive's bin and libexec in the same directory", done.stdout)

    def test_the_authorities_are_those_that_the_machine_trusts(self) -> None:
        system = self.system()
        self.unpack(system)
        trusted = system.root + "/etc/pki/tls/certs"  # Red Hat's place; OpenSSL as Debian builds it knows only Debian's
        os.makedirs(trusted)
        os.makedirs(system.root + "/tmp")
        with open(system.root + "/etc/hosts", "w") as file:
            file.write("127.0.0.1 localhost\n")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=localhost", "-addext",
                        "subjectAltName=DNS:localhost", "-keyout", "tmp/key", "-out", "tmp/certificate"], check=True, capture_output=True,
                       cwd=system.root)  # fmt: skip
        ask = """syzygyd --http 127.0.0.1:0 --grpc 127.0.0.1:0 --store memory: --tls-cert /tmp/certificate --tls-key /tmp/key --port-file /tmp/ports \\
          2>/tmp/log & until [ -s /tmp/ports ]; do sleep 0.1; done
          syzygy status --tls --connect-timeout 5s --daemon "$(sed -n 's/^grpc=127.0.0.1/localhost/p' /tmp/ports)" """
        self.assertEqual(system.run("/bin/sh", "-c", ask).returncode, 69)
        os.remove(system.root + "/tmp/ports")
        shutil.copy(system.root + "/tmp/certificate", trusted + "/ca-bundle.crt")
        self.must(system, "/bin/sh", "-c", ask)


class DebTest(MainJobTest):
    def install(self, release: str, *others: str) -> System:
        system = self.system(release)
        packages = [system.put(built(pattern)) for pattern in ("syzygy_*.deb", "syzygyd_*.deb")]
        if others:
            self.must(system, "apt-get", "update", "-qq")
        self.must(system, "apt-get", "install", "-y", "-qq", "--no-install-recommends", *packages, *others)
        with open(system.root + "/etc/syzygy/syzygyd.toml", "a") as file:
            file.write('http = "127.0.0.1:0"\ngrpc = "127.0.0.1:0"\nport-file = "/var/lib/syzygy/ports"\n')
        return system

    def install_and_try(self, release: str) -> None:
        system = self.install(release)
        self.assertIn(":/var/lib/syzygy:", self.must(system, "getent", "passwd", "syzygy"))
        self.assertIn("/etc/syzygy/syzygyd.toml", self.must(system, "dpkg-query", "--show", "--showformat=${Conffiles}", "syzygyd"))
        self.does_the_main_job(system)
        self.starts_reloads_stops_and_is_upgraded(system)
        self.must(system, "apt-get", "purge", "-y", "-qq", "syzygy")
        self.must(system, "syzygyd", "--version")
        self.must(system, "apt-get", "purge", "-y", "-qq", "syzygyd")
        left = self.must(system, "find", "/etc", "/usr", "/var/lib", "-name", "*syzygy*", "-not", "-path", "/var/lib/dpkg/*")
        self.assertEqual(left, "")

    def starts_reloads_stops_and_is_upgraded(self, system: System) -> None:
        service = system.put(SERVICE)
        self.assertIn(DONE, self.must(system, "/bin/sh", service, "first"))
        newer = """dpkg-deb --raw-extract /tmp/syzygyd_*.deb /tmp/newer && sed -i 's/^Version: .*/&+1/' /tmp/newer/DEBIAN/control &&
          dpkg-deb -Znone --build /tmp/newer /tmp/newer.deb && dpkg --install /tmp/newer.deb && dpkg-query --show syzygyd"""
        self.assertRegex(self.must(system, "/bin/sh", "-c", newer), r"syzygyd\t\S+\+1\n$")
        said = self.must(system, "/bin/sh", service, "second")  # with the file as it was changed, and the state
        self.assertRegex(said, "before: first .*SUCCEEDED")

    def test_debian_12(self) -> None:
        self.install_and_try("bookworm")

    def test_debian_13(self) -> None:
        self.install_and_try("trixie")

    def test_the_bundled_c_library_loads_the_nss_modules_of_an_older_host(self) -> None:
        system = self.install("bookworm", "libnss-myhostname")  # which resolves every name below "localhost"
        postgres = Postgres()
        self.addCleanup(postgres.close)
        database = postgres.url.replace("127.0.0.1", "database.localhost")
        for sources, code in (("files", 66), ("files myhostname", 0)):
            Path(system.root, "etc/nsswitch.conf").write_text(f"hosts: {sources}\n")
            done = system.run("syzygy", "history", "--database", database, "--connect-timeout", "1s")
            self.assertEqual(done.returncode, code, done.stdout)

    def system_calls(self, system: System, *names: str) -> Set[str]:
        """Expands systemd's groups of system calls, such as @system-service."""
        calls = {name for name in names if not name.startswith("@")}
        if groups := set(names) - calls:
            listing = self.must(system, "systemd-analyze", "syscall-filter", *groups)
            calls |= self.system_calls(system, *re.findall(r"^ +([@\w-]+)$", listing, re.MULTILINE))
        return calls

    def test_the_daemon_stays_within_the_restrictions_of_its_unit(self) -> None:
        # systemd cannot run in these systems, so this compares a trace of the daemon, from the launcher on, with what the unit allows.
        system = self.install("bookworm", "strace", "systemd")
        self.assertEqual(self.must(system, "systemd-analyze", "verify", "--man=no", "syzygyd.service"), "")
        system.put(MAIN_JOB)
        tracer = "TRACER=strace --daemonize --follow-forks --output /var/lib/syzygy/trace"
        self.assertIn(DONE, self.must(system, "env", tracer, "/bin/sh", system.put(SERVICE), "traced"))
        trace = Path(system.root, "var/lib/syzygy/trace").read_text()
        self.assertIn('execve("/usr/bin/../libexec/syzygyd/start/syzygyd"', trace)

        unit = Path(system.root, "usr/lib/systemd/system/syzygyd.service").read_text()
        allowed, denied = (names.lstrip("~").split() for names in re.findall(r"^SystemCallFilter=(.*)", unit, re.MULTILINE))
        permitted = self.system_calls(system, *allowed) - self.system_calls(system, *denied)
        self.assertEqual(set(re.findall(r"^\d+ +(\w+)\(", trace, re.MULTILINE)) - permitted, set())
        (families,) = re.findall(r"^RestrictAddressFamilies=(.*)", unit, re.MULTILINE)
        self.assertEqual(set(re.findall(r" socket\((\w+)", trace)) - set(families.split()), set())
        self.assertEqual(re.findall(r".*(?:PROT_WRITE\|PROT_EXEC|mprotect\(.*PROT_EXEC).*", trace), [])  # MemoryDenyWriteExecute

    def test_lintian_finds_nothing(self) -> None:
        packages: List[str] = [built("syzygy_*.deb"), built("syzygyd_*.deb")]
        unsigned = "bogus-mail-host,bogus-mail-host-in-debian-changelog"  # $DEBEMAIL, which whoever publishes sets
        command = ["lintian", "--allow-root", "--fail-on", "error,warning", "--suppress-tags", unsigned]
        done = subprocess.run([*command, *packages], capture_output=True, text=True)
        self.assertEqual((done.returncode, done.stdout), (0, ""))


class WheelTest(unittest.TestCase):
    def test_pip_installs_the_command(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            venv.create(directory, with_pip=True)
            pip = [os.path.join(directory, "bin", "python"), "-m", "pip", "--disable-pip-version-check"]
            subprocess.run([*pip, "install", "--quiet", "--no-index", "--find-links", DIST, "syzygy-cli"], check=True)
            daemon = os.path.join(directory, "daemon")
            os.makedirs(daemon)
            subprocess.run(["tar", "-xzf", built("syzygy-*.tar.gz"), "-C", daemon, "--strip-components=1"], check=True)
            os.remove(os.path.join(daemon, "bin", "syzygy"))
            path = os.pathsep.join([os.path.join(directory, "bin"), os.path.join(daemon, "bin"), os.environ["PATH"]])
            said = subprocess.run(["sh", MAIN_JOB], env={**os.environ, "PATH": path}, stdout=subprocess.PIPE, text=True, timeout=120)
            self.assertEqual((said.returncode, said.stdout), (0, DONE))
            subprocess.run([*pip, "uninstall", "--quiet", "-y", "syzygy-cli"], check=True)
            self.assertFalse(os.path.exists(os.path.join(directory, "libexec", "syzygy", "syzygy")))


class ChecksumTest(unittest.TestCase):
    def test_every_file_is_listed(self) -> None:
        with open(os.path.join(DIST, "SHA256SUMS")) as file:
            listed = dict(reversed(line.split()) for line in file)
        self.assertEqual(set(listed), set(os.listdir(DIST)) - {"SHA256SUMS", "image"})
        for name, digest in listed.items():
            with open(os.path.join(DIST, name), "rb") as file:  # type: ignore[assignment]
                self.assertEqual(hashlib.sha256(file.read()).hexdigest(), digest)  # type: ignore[arg-type]


if __name__ == "__main__":
    sys.exit(unittest.main())
