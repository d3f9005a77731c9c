"""./dev and .ci/run, on a miniature project that compiles nothing and needs no packages.

Run by ctest (e2e_tooling_dev) through in_venv.py.
"""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]

PRESETS = """{"version": 6, "configurePresets": [
  {"name": "dev", "generator": "Ninja", "binaryDir": "${sourceDir}/build/${presetName}", "cacheVariables": {"SYZYGY_SANITIZE": ""}},
  {"name": "quick", "inherits": "dev", "cacheVariables": {"BUILD_TESTING": "OFF"}},
  {"name": "asan", "inherits": "dev", "cacheVariables": {"SYZYGY_SANITIZE": "address,undefined"}},
  {"name": "asan-sample", "inherits": "asan"},
  {"name": "tsan", "inherits": "dev", "cacheVariables": {"SYZYGY_SANITIZE": "thread"}}]}
"""
# Every step appends its name to the file `events`. The test NAME fails once if the file fail-NAME exists.
PROJECT = """
cmake_minimum_required(VERSION 3.25)
project(syzygy VERSION 1.2.3 LANGUAGES NONE)
include(CTest)
foreach(target test_programs core_test_programs unit_test_programs)
  add_custom_target(${target} COMMAND echo ${target} >>${CMAKE_SOURCE_DIR}/events)
endforeach()
foreach(name parser e2e_capture e2e_charts e2e_dashboard e2e_gate e2e_tools)
  add_test(NAME ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} COMMAND sh -c "echo ${name} >>events; ! rm fail-${name}")
endforeach()
set_tests_properties(parser PROPERTIES LABELS "unit;core")
set_tests_properties(e2e_gate PROPERTIES LABELS "e2e;core;no-sanitizer")
set_tests_properties(e2e_charts PROPERTIES LABELS "e2e;full-venv;needs-helm;no-sanitizer")
set_tests_properties(e2e_capture PROPERTIES LABELS "e2e;full-venv;needs-alembic;no-sanitizer")
set_tests_properties(e2e_dashboard PROPERTIES LABELS "e2e;full-venv;browser")
set_tests_properties(e2e_tools PROPERTIES LABELS "e2e;full-venv;needs-migration-tools;no-sanitizer")
"""
IN_VENV = """
import os, sys
with open("events", "a") as events:
    print("install", *(["core"] if sys.argv[1] == "--core" else sys.argv[5:]), file=events)
sys.exit(os.path.exists("fail-install"))
"""


class MiniatureProject(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(tempfile.mkdtemp(prefix="syzygy-dev-")).resolve()
        self.addCleanup(shutil.rmtree, self.root)
        shutil.copy(ROOT / "dev", self.root)
        shutil.copytree(ROOT / "scripts", self.root / "scripts")
        self.write("packages.txt", "".join(re.findall(r"^\[.*\]\n", (ROOT / "packages.txt").read_text(), re.MULTILINE)))
        self.write("CMakePresets.json", PRESETS)
        self.write("CMakeLists.txt", PROJECT)
        self.write("tests/e2e/in_venv.py", IN_VENV)
        self.write("events", "")

    def write(self, name: str, text: str) -> None:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def events(self) -> list[str]:
        return (self.root / "events").read_text().splitlines()

    def execute(self, *command: str, status: int = 0, **variables: str) -> str:
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("SYZYGY_")}
        inherited["XDG_CACHE_HOME"] = str(self.root / "cache")
        environment = {**inherited, "PATH": f"{self.root}/bin:{os.environ['PATH']}", **variables}
        done = subprocess.run(
            command, cwd=self.root, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120
        )
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr


class RerunTest(MiniatureProject):
    def setUp(self) -> None:
        super().setUp()
        self.write("fail-parser", "")

    def test_a_flaky_test_is_rerun_and_reported(self) -> None:
        self.assertIn("flaky: failed once, passed when repeated: parser", self.execute("./dev", "test"))

    def test_the_rerun_can_be_disabled(self) -> None:
        self.execute("./dev", "test", status=1, SYZYGY_TEST_RERUN="0")
        self.assertEqual(self.events().count("parser"), 1)

    def test_a_sanitizer_failure_is_never_rerun(self) -> None:
        for runs, leg in enumerate(("asan", "tsan"), start=1):
            self.write("fail-parser", "")
            self.execute("./dev", "check", leg, status=1, SYZYGY_TEST_RERUN="1")
            self.assertEqual(self.events().count("parser"), runs, leg)


class ChecksProject(MiniatureProject):
    def jobs(self, *names: str, **variables: str) -> list[str]:
        return [line.split()[0] for line in self.execute("./dev", "check", "--list", *names, **variables).splitlines()]

    def replace_check(self, name: str, body: str) -> None:
        with open(self.root / "scripts/checks.sh", "a") as script:
            script.write(f"check_{name}() {{ {body}; }}\n")


class CheckTest(ChecksProject):
    def test_every_check_is_in_the_list_that_the_workflows_run(self) -> None:
        source = "".join(path.read_text() for path in (self.root / "scripts").iterdir())
        defined = {name.replace("_", "-") for name in re.findall(r"^check_(\w+)\(\)", source, re.MULTILINE)}
        listed = {job.split("@")[0] for job in self.jobs(SYZYGY_OS_RELEASE="missing")}
        self.assertEqual(listed, defined - {"tidy-changed", "gcc-changed", "corpus-sample", "frameworks-ci", "claims", "verify"})

    def test_an_oracle_runs_on_the_oldest_and_the_newest_postgresql(self) -> None:
        self.assertEqual(self.jobs("split", "claims", "faults@16", "sim"), ["split@15", "split@18", "claims@18", "faults@16", "sim"])
        self.assertEqual(self.jobs("split", SYZYGY_TEST_POSTGRES="/opt/bin"), ["split"])

    def test_a_job_gets_its_version_of_postgresql_and_the_next_does_not(self) -> None:
        self.write("build/postgresql-99/.complete", "")
        self.write("build/postgresql-99/bin/postgres", "#!/bin/sh")
        self.replace_check("split", 'echo "server ${SYZYGY_TEST_POSTGRES:-default}" >>events')
        self.replace_check("sim", "check_split")
        self.execute("./dev", "check", "split@99", "sim")
        self.assertEqual(self.events(), [f"server {self.root}/build/postgresql-99/bin", "server default"])

    def test_a_failed_command_ends_its_check_but_not_the_run(self) -> None:
        self.replace_check("sim", "false; echo sim >>events")
        output = self.execute("./dev", "check", "sim", "tsan", status=1)
        self.assertEqual(self.events(), ["parser"])
        self.assertRegex(output, r"summary: 1 passed, 1 failed\nFAILED  sim .*\npassed  tsan ")

    def test_the_printed_command_replays_a_failure_with_its_seed(self) -> None:
        self.replace_check("sim", 'echo "$SYZYGY_SEED" >>events; false')
        (replay,) = re.findall(r"replay: (.*)", self.execute("./dev", "check", "sim", status=1))
        self.execute("sh", "-c", replay, status=1)
        first, second = self.events()
        self.assertEqual(int(first), int(second))

    def test_an_unknown_check_is_refused_before_any_runs(self) -> None:
        for name in ("tsna", "tsan@new", "", "--record"):
            self.assertIn("unknown check", self.execute("./dev", "check", "tsan", name, status=2))
        self.assertEqual(self.events(), [])


class SampleTest(ChecksProject):
    def setUp(self) -> None:
        super().setUp()
        for name in ("team", "fleet", "mysql"):
            self.replace_check(name, f"echo {name} >>events; [ ! -e build/{name} ] || source build/{name}")
        self.write(".gitignore", "/build\n/events\n")
        self.execute("git", "init", "-q")
        self.commit()

    def commit(self) -> None:
        self.execute("git", "add", ".")
        self.execute("git", "-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-qm", "change", "--allow-empty")

    def sample(self, *names: str, status: int = 0, **variables: str) -> str:
        self.write("events", "")
        return self.execute("./dev", "check", "--sample", *names, status=status, **variables)

    def test_a_result_is_recorded_with_its_time_and_commit(self) -> None:
        self.write("build/team", "echo details")
        self.sample("team")
        commit = self.execute("git", "rev-parse", "--short=8", "HEAD").strip()
        self.assertRegex(self.sample("--list", "team", "fleet"), rf"^passed  team +\d+ s  \d{{4}}-\S+Z  {commit}\npending fleet\n$")
        self.assertEqual(self.events(), [])
        self.assertIn("details", (self.root / "build/sample/team.log").read_text())

    def test_it_continues_after_an_interruption(self) -> None:
        for name, status in (("INT", 130), ("KILL", -signal.SIGKILL)):
            self.commit()
            self.write("build/fleet", f"rm build/fleet; kill -{name} $$; exit 0")
            self.write("events", "")
            self.execute("env", "--default-signal=INT", "./dev", "check", "--sample", "team", "fleet", "mysql", status=status)
            self.assertEqual(self.events(), ["team", "fleet"])
            self.assertEqual(self.sample("--list", "fleet"), "pending fleet\n")
            self.assertIn("summary: 3 passed, 0 failed\n", self.sample("team", "fleet", "mysql"))
            self.assertEqual(self.events(), ["fleet", "mysql"])

    def test_a_pass_counts_only_for_the_same_sources_and_settings(self) -> None:
        self.sample("team")
        for change in (lambda: self.write("new", "1"), lambda: self.write("new", "2"), self.commit, lambda: self.write("new", "3")):
            change()
            for expected in (["team"], []):
                self.sample("team")
                self.assertEqual(self.events(), expected)
        self.sample("team", SYZYGY_SEED="2")
        self.assertEqual(self.events(), ["team"])

    def test_no_pass_is_reused_outside_a_checkout(self) -> None:
        shutil.rmtree(self.root / ".git")
        for _ in range(2):
            self.sample("team", GIT_CEILING_DIRECTORIES=str(self.root.parent))
            self.assertEqual(self.events(), ["team"])

    def test_a_failure_is_recorded_and_replayed(self) -> None:
        self.write("build/team", "false; echo continued >>events")
        (replay,) = re.findall(r"\nFAILED  team .* replay: (.*--sample team)\npassed  fleet", self.sample("team", "fleet", status=1))
        self.execute("sh", "-c", replay, status=1)
        self.assertEqual(self.events(), ["team", "fleet", "team"])

    def test_a_check_that_cannot_run_does_not_pass(self) -> None:
        self.write("build/team", "micromamba() { false; }; conda_install build/tool tool=1")
        expected = (
            r"1 passed, 0 failed, 1 could not run\nNOT RUN team .* micromamba could not install tool=1 from conda-forge\npassed  fleet"
        )
        self.assertRegex(self.sample("team", "fleet", status=1), expected)
        self.assertRegex(self.execute("./dev", "check", "team", "fleet", status=1), expected)
        self.write("build/team", "")
        self.sample("team", "fleet")
        self.assertEqual(self.events(), ["team"])

    def test_the_corpus_needs_github_or_clones(self) -> None:
        with open(self.root / "scripts/checks.sh", "a") as script:
            script.write("timeout() { false; }\n")  # stands in for the request
        self.assertRegex(self.sample("corpus", status=1, SYZYGY="syzygy"), "NOT RUN corpus .* set SYZYGY_CORPUS_CLONES")
        self.sample("corpus", SYZYGY="syzygy", SYZYGY_CORPUS_CLONES="clones")
        self.assertRegex(*self.events(), r"--sample 2$")

    def test_it_uses_one_version_of_postgresql(self) -> None:
        self.assertEqual(self.sample("--list", "split", "faults@15", "sim"), "pending split@18\npending faults@15\npending sim\n")
        names = [line.split()[1].split("@")[0] for line in self.sample("--list").splitlines()]
        self.assertEqual(names, list(dict.fromkeys(job.split("@")[0] for job in self.jobs())))

    def test_an_oracle_is_small_and_shares_the_development_tree(self) -> None:
        self.write("CMakeLists.txt", PROJECT.replace("unit_test_programs", "syzygy syzygyd"))
        for variables, releases in (({}, 50), ({"SYZYGY_DROP_RELEASES": "7"}, 7)):
            self.sample("drops", SYZYGY_TEST_POSTGRES="/opt/bin", **variables)
            self.assertEqual(self.events()[-1], f"install --releases {releases} --seed 1")
        self.assertFalse((self.root / "build/long").exists())

    def test_a_sanitizer_runs_core_tests_in_a_tree_of_its_own(self) -> None:
        self.write("CMakeLists.txt", PROJECT.replace(";no-sanitizer", ""))
        self.sample("asan")
        self.assertEqual(set(self.events()), {"core_test_programs", "install core", "e2e_gate"})
        self.assertFalse((self.root / "build/asan").exists())

    def test_the_seed_chooses_a_part_of_a_suite(self) -> None:
        for seed, test in (("1", "e2e_capture"), ("2", "e2e_gate"), ("10", "parser")):
            self.sample("test", SYZYGY_SEED=seed)
            self.assertEqual(set(self.events()) & {"parser", "e2e_capture", "e2e_gate"}, {test})


class SelectionTest(MiniatureProject):
    def test_unit_tests_install_no_tools(self) -> None:
        self.execute("./dev", "test", "unit")
        self.assertEqual(self.events(), ["unit_test_programs", "parser"])

    def test_tools_are_installed_before_any_test_starts(self) -> None:
        self.execute("./dev", "check", "test")
        self.assertEqual(set(self.events()[:-3]), {"install alembic", "test_programs"})
        self.assertEqual(set(self.events()[-3:]), {"parser", "e2e_capture", "e2e_gate"})

    def test_the_default_builds_installs_and_runs_only_the_core(self) -> None:
        self.record_packages()
        output = self.execute("./dev", "test")
        packages = {f"package {section}" for section in ("build", "unit", "run", "demo", "core")}
        self.assertEqual(set(self.events()), packages | {"core_test_programs", "install core", "parser", "e2e_gate"})
        self.assertRegex(output, r"the core tests passed.*\nLeft out: 4 end-to-end modules, .* \./dev test --all runs them")

    def test_the_default_uses_the_tree_of_the_demo_until_there_is_one_for_development(self) -> None:
        self.write("CMakeLists.txt", PROJECT.replace("unit_test_programs", "syzygy syzygyd"))
        self.write("demo/run", "#!/bin/sh")
        self.execute("./dev", "demo")
        self.execute("./dev", "test")
        self.assertEqual([tree.name for tree in (self.root / "build").iterdir()], ["quick"])
        self.execute("./dev", "build")
        self.execute("./dev", "test")
        self.assertTrue((self.root / "build/dev/results.xml").exists())

    def test_costs_are_recorded_for_the_tests_that_passed(self) -> None:
        self.write("tests/selection/record_costs.py", (ROOT / "tests/selection/record_costs.py").read_text())
        self.write("tests/selection/costs.txt", "  70 e2e_gate\n  80 e2e_tools\n  90 parser\n")
        self.assertIn("run ./dev test --all", self.execute("./dev", "costs", status=1))
        self.write("fail-e2e_gate", "")
        self.execute("./dev", "test", "parser|gate")
        results = self.root / "build/dev/results.xml"
        results.write_text(re.sub(r'time="[^"]*"', 'time="12.4"', results.read_text()))
        self.execute("./dev", "costs")
        records = (self.root / "tests/selection/costs.txt").read_text().splitlines()[1:]
        self.assertEqual(records, ["  70 e2e_gate", "  80 e2e_tools", "  12 parser"])

    def record_packages(self) -> None:
        with open(self.root / "scripts/system.sh", "a") as script:
            script.write('install_packages() { printf "package %s\\n" "$@" >>events; }\n')

    def test_the_costly_tests_run_only_on_request(self) -> None:
        self.record_packages()
        self.write("CMakeLists.txt", PROJECT.replace("unit_test_programs", "syzygy syzygyd"))
        charts = {"e2e_charts", "install helm"}
        dashboard = {"e2e_dashboard", "package browser"}
        tools = {"e2e_tools", "install migration-tools", "package tools"}
        together = {"install alembic helm migration-tools"}
        for command, expected in (
            ("test", set()),
            ("check test", set()),
            ("test charts", charts),
            ("check charts", charts),
            ("check dashboard", dashboard),
            ("check tools", tools),
            ("test --all", {"e2e_charts", "e2e_tools", "package tools"} | dashboard | together),
        ):
            self.write("events", "")
            self.execute("./dev", *command.split())
            self.assertEqual(set(self.events()) & (charts | dashboard | tools | together), expected, command)

    def skipping(self, tests: str) -> dict[str, str]:
        """The environment of a run that leaves out these tests. Its record is cache/syzygy/passed-subjects/record."""
        self.write("build/pending-subjects/record", "")
        self.write("cmake/unaffected_tests.py", f"import os, sys; os.makedirs(sys.argv[1], exist_ok=True); print({tests!r})")
        return {"SYZYGY_SKIP_UNAFFECTED": "1", "XDG_CACHE_HOME": str(self.root / "cache")}

    def test_unaffected_tests_and_their_tools_are_left_out_only_on_request(self) -> None:
        self.execute("./dev", "test", "--all", **self.skipping("e2e_charts|e2e_dash.*|e2e_g"))
        self.assertEqual({event for event in self.events() if event.startswith("e2e_")}, {"e2e_capture", "e2e_gate", "e2e_tools"})
        self.assertNotIn("helm", " ".join(self.events()))
        self.execute("./dev", "test", "--all")
        self.assertIn("e2e_charts", self.events())

    def test_only_a_whole_run_that_passes_is_recorded(self) -> None:
        skipping, record = self.skipping(""), self.root / "cache/syzygy/passed-subjects/record"
        self.execute("./dev", "test", "--all", "parser", **skipping)
        self.write("fail-install", "")
        self.execute("./dev", "test", "--all", status=1, **skipping)
        self.assertFalse(record.exists())
        (self.root / "fail-install").unlink()
        self.execute("./dev", "test", "--all", **skipping)
        self.assertTrue(record.exists())

    def test_the_corpus_check_builds_nothing_for_a_named_program(self) -> None:
        self.execute("./dev", "check", "corpus", SYZYGY="/usr/bin/syzygy", SYZYGY_CORPUS="guac umami")
        self.assertRegex(*self.events(), r"^install --jobs \d+ guac umami$")
        self.assertFalse((self.root / "build").exists())

    def test_a_filter_skips_the_tools_of_other_tests(self) -> None:
        self.execute("./dev", "test", "parser")
        self.assertEqual(self.events(), ["test_programs", "parser"])

    def test_no_test_starts_after_a_failed_installation(self) -> None:
        self.write("fail-install", "")
        self.execute("./dev", "test", status=1)
        self.assertNotIn("parser", self.events())

    def test_nothing_starts_after_a_failed_build(self) -> None:
        self.write("CMakeLists.txt", PROJECT.replace("COMMAND echo", "COMMAND false").replace("unit_test_programs", "syzygy syzygyd"))
        self.write("demo/run", "#!/bin/sh\necho demo >>events")
        self.execute("./dev", "test", status=1)
        self.execute("./dev", "demo", status=1)
        self.assertEqual(self.events(), ["install core"])

    def test_the_demo_uses_installed_programs(self) -> None:
        self.write("demo/run", '#!/bin/sh\necho "$@"')
        for name in ("syzygy", "syzygyd"):
            self.write(f"bin/{name}", "")
        output = self.execute("./dev", "demo", "--keep", "--installed")
        self.assertEqual(output, f"{self.root}/bin/syzygy {self.root}/bin/syzygyd --keep\n")
        self.assertFalse((self.root / "build").exists())


class CiScriptTest(MiniatureProject):
    def setUp(self) -> None:
        super().setUp()
        self.write(".ci/run", (ROOT / ".ci" / "run").read_text())
        self.write("dev", '#!/bin/sh\necho "$*" >>events\n[ "$*" != "$FAIL" ]')

    def test_it_runs_the_tests_and_then_the_linters(self) -> None:
        self.execute(".ci/run", FAIL="")
        self.assertEqual(
            self.events(), ["test --all", "check format scripts consumer frameworks-ci", "check gcc-changed", "check tidy-changed"]
        )

    def test_a_run_that_is_late_names_the_checks_that_it_leaves(self) -> None:
        output = self.execute(".ci/run", FAIL="", SECONDS=str(71 * 60))
        self.assertEqual(self.events(), ["test --all", "check format scripts consumer frameworks-ci"])
        self.assertIn("./dev check gcc-changed tidy-changed", output)

    def test_a_failure_ends_the_run(self) -> None:
        self.execute(".ci/run", status=1, FAIL="test --all")
        self.assertEqual(self.events(), ["test --all"])


if __name__ == "__main__":
    unittest.main()
