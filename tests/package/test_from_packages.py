"""The README's examples work after each way of installing the packages in dist/. Run as root by `./dev check package`."""

import os
import subprocess
import unittest
import venv

from tests.package.readme import ReadmeTest
from tests.package.system import System, built


class FromPackagesTest(ReadmeTest):
    def install_tarball(self, system: System) -> None:
        self.must(system, "tar", "-xzf", system.put(built("syzygy-*.tar.gz")), "-C", "/usr/local", "--strip-components=1")

    def install_debs(self, system: System, *names: str) -> None:
        packages = [system.put(built(f"{name}_*.deb")) for name in names]
        self.must(system, "apt-get", "update", "-qq")
        self.must(system, "apt-get", "install", "-y", "-qq", "--no-install-recommends", *packages)

    def install_wheel(self, system: System) -> None:
        """Into /opt/venv, with this machine's Python: the system has none, and the installed program needs none."""
        venv.create(system.root + "/opt/venv", with_pip=True)
        pip = [system.root + "/opt/venv/bin/pip", "--disable-pip-version-check", "--quiet"]
        subprocess.run([*pip, "install", "--no-index", built("syzygy_cli-*linux*.whl")], check=True)

    def test_the_tarball(self) -> None:
        system = self.system("bullseye")
        self.install_tarball(system)
        self.follow_the_readme(system, client="/usr/local/bin", daemon="/usr/local/bin")

    def test_the_debian_packages(self) -> None:
        system = self.system("bookworm")
        self.install_debs(system, "syzygy", "syzygyd")
        self.follow_the_readme(system, client="/usr/bin", daemon="/usr/bin")

    def test_the_wheel_with_the_daemon_of_the_tarball(self) -> None:
        system = self.system("bookworm")
        self.install_tarball(system)
        os.remove(system.root + "/usr/local/bin/syzygy")
        self.install_wheel(system)
        self.follow_the_readme(system, client="/opt/venv/bin", daemon="/usr/local/bin")

    def test_the_wheel_with_the_daemon_of_the_debian_package(self) -> None:
        system = self.system("trixie")
        self.install_debs(system, "syzygyd")
        self.install_wheel(system)
        self.follow_the_readme(system, client="/opt/venv/bin", daemon="/usr/bin")


if __name__ == "__main__":
    unittest.main()
