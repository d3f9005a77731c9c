"""Where ./dev gets its packages. Shell functions stand in for the user, apt and micromamba, so nothing is installed."""

import re
import unittest

from .test_dev import PROJECT, ROOT, MiniatureProject

SYSTEM = """
id() { echo "${USER_ID:-1000}"; }
sudo() { false; }
uname() { if [ "$1" = -m ]; then echo x86_64; else echo "${KERNEL:-Linux}"; fi; }
dpkg-query() { echo "${INSTALLED:-other} installed"; }
apt-cache() { printf '%s:\\n  Candidate: %s\\n' libold '(none)' "${OFFERED:-libnew}" 1.0; }
privileged() { [[ $* != *' install '* ]] || echo "apt ${*: -1}" >>events; [ "$1" != tee ] || cat; }
conda_program() { [ -z "${NO_CONDA:-}" ] && echo micromamba; }
micromamba() { echo downloading; echo "conda ${*: -1}" >>events; mkdir -p "$5"; }
"""


class ToolchainTest(MiniatureProject):
    def setUp(self):
        super().setUp()
        self.write("CMakeLists.txt", PROJECT.replace("unit_test_programs", "syzygy syzygyd"))
        self.write("packages.txt", (self.root / "packages.txt").read_text().replace("[build]\n", "[build]\nlibold | libnew\n"))
        self.write("environment.yml", "channels:\n  - conda-forge\ndependencies:\n  - tool=1  # why\n")
        self.write("scripts/commands.sh", (self.root / "scripts/commands.sh").read_text() + SYSTEM)
        self.write("demo/run", '#!/bin/sh\necho "PATH=$PATH"')

    def installed(self):
        return [event for event in self.events() if event.startswith(("apt", "conda"))]

    def test_root_gets_the_name_that_apt_offers(self):
        self.execute("./dev", "demo", USER_ID="0")
        self.assertEqual(self.installed(), ["apt libnew"])

    def test_installed_packages_need_no_root(self):
        self.execute("./dev", "demo", INSTALLED="libnew")
        self.assertEqual(self.installed(), [])

    def test_without_root_the_size_is_stated_and_the_environment_is_installed_once(self):
        output = self.execute("./dev", "demo")
        self.assertRegex(output, rf"(?s)a download of \d+ MB.*downloading.*built 1 of .*PATH={re.escape(str(self.root))}/build/conda/bin:")
        self.execute("./dev", "test", NO_CONDA="1")
        self.assertEqual(self.installed(), ["conda tool=1"])

    def test_other_libraries_start_a_new_build(self):
        for version, variables in ((1, {}), (2, {}), (2, {"SYZYGY_TOOLCHAIN": "apt", "INSTALLED": "libold"})):
            self.write("environment.yml", f"dependencies:\n  - tool={version}\n")
            self.execute("./dev", "demo", **variables)
            self.assertFalse((self.root / "build/quick/object").exists())
            self.write("build/quick/object", "")
        self.assertEqual(self.installed(), ["conda tool=1", "conda tool=2"])

    def test_a_refusal_changes_nothing_and_prints_a_container_command(self):
        self.write("bin/docker", '#!/bin/sh\nprintf "%s\\n" "$@"')
        self.write("bin/podman", (self.root / "bin/docker").read_text())
        for command, variables, expected in (
            (["test"], {"NO_CONDA": "1"}, "(?s)as root or with sudo.*micromamba, mamba or conda on PATH"),
            (["test"], {"USER_ID": "0", "OFFERED": "other"}, "(?s)apt does not offer libold.*as an ordinary user"),
            (["test", "a|b c$"], {}, "root or sudo is needed to install libold"),
            (["demo"], {"KERNEL": "Darwin"}, "needs Linux"),
        ):
            before = set(self.root.rglob("*"))
            output = self.execute("./dev", *command, status=1, **variables)
            self.assertRegex(output, expected)
            self.assertEqual((set(self.root.rglob("*")), self.events()), (before, []))
            # PATH holds only the stand-ins, so that no real container can start.
            arguments = self.execute("/bin/sh", "-c", output.splitlines()[-1], PATH=str(self.root / "bin")).splitlines()
            self.assertIn(f"{self.root}:/src", arguments)
            self.assertEqual(arguments[arguments.index("-w") :], ["-w", "/src", "debian:12", "./dev", *command])

    def test_help_and_version_work_anywhere(self):
        self.assertEqual(self.execute("./dev", "version", KERNEL="Darwin"), "1.2.3\n")
        self.assertIn("./dev format", self.execute("./dev", "help", KERNEL="Darwin"))

    def test_the_installed_demo_needs_programs_and_no_package(self):
        self.write("packages.txt", "[demo]\npostgresql\n")
        for name in ("syzygy", "syzygyd", "psql", "postgres"):
            self.write(f"bin/{name}", "#!/bin/sh\necho 'postgres (PostgreSQL) 17.2'")
        self.execute("./dev", "demo", "--installed", NO_CONDA="1")
        self.assertEqual(self.execute("bash", "-c", "source scripts/postgres.sh; postgres_directory"), f"{self.root}/bin\n")

    def test_cmake_names_all_missing_libraries_at_once(self):
        hidden = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("Protobuf", "gRPC", "CLI11")]
        output = self.execute("cmake", "-G", "Ninja", "-S", str(ROOT), "-B", "build", *hidden, status=1, CC="clang-19", CXX="clang++-19")
        self.assertRegex(" ".join(output.split()), r"Protobuf, gRPC, CLI11\. .*dev install build unit .*environment\.yml")


if __name__ == "__main__":
    unittest.main()
