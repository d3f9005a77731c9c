"""The packages' licence folder covers what the programs contain. $BUILD, $SYZYGY and $SYZYGYD name the build tree and its programs."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "packaging" / "licences.py"


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class LicencesTest(unittest.TestCase):
    def check(self, program, header_only):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        output(sys.executable, "-B", SCRIPT, os.environ["BUILD"], program, directory)
        rows = [line.split() for line in (directory / "README").read_text().split("SOURCE=VERSION\n")[1].splitlines()]
        packages = [package for package, _, _ in rows]
        owned = {os.path.realpath(path) for path in output("dpkg-query", "--listfiles", *packages).splitlines()}

        manifest = Path(os.environ["BUILD"], "build.ninja").read_text()
        rule = manifest.split(f"\nbuild {os.path.relpath(program, os.environ['BUILD'])}: ")[1].split("\n\n")[0]
        archives = re.findall(r"/usr/\S+\.a\b", rule)
        self.assertTrue([name for name in archives if "grpc" in name])
        for file in (*archives, *re.findall(r"(/\S+) \(0x", output("ldd", program)), *header_only):
            self.assertIn(os.path.realpath(file), owned)

        for package, version, _ in rows:
            self.assertEqual(version, output("dpkg-query", "--show", "--showformat=${Version}", package))
            self.assertEqual((directory / package).read_bytes(), Path("/usr/share/doc", package, "copyright").read_bytes())
        self.assertIn("GNU LESSER GENERAL PUBLIC LICENSE", (directory / "common" / "LGPL-2.1").read_text())
        self.assertNotIn("libgtest-dev", packages)
        for holder in ("Lukas Fittl", "Dave Benson", "Yann Collet"):
            self.assertIn(holder, (directory / "libpg_query").read_text())

    def test_the_client(self):
        self.check(os.environ["SYZYGY"], ["/usr/include/CLI/CLI.hpp"])

    def test_the_daemon(self):
        self.check(os.environ["SYZYGYD"], ["/usr/include/boost/beast/core.hpp"])


if __name__ == "__main__":
    unittest.main()
