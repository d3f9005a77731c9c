"""deploy/ci/ and .pre-commit-hooks.yaml: valid by their readers' schemas, naming only commands and flags that syzygy has, and working.

Run by ctest (e2e_deploy_ci) through in_venv.py. $SYZYGY names the binary.
"""

import contextlib
import json
import os
import re
import shlex
import subprocess
import sys
import unittest
from pathlib import Path
from typing import Any, Dict, List

import yaml

from ..support.cli import flags_in, help_of
from ..support.manual import GIT_SETTINGS
from ..support.processes import ScratchDirectory
from ..team_year import recipes

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
GITHUB = os.path.join(ROOT, "deploy", "ci", "github.yml")
GITLAB = os.path.join(ROOT, "deploy", "ci", "gitlab.yml")
GITHUB_DEPLOY = os.path.join(ROOT, "deploy", "ci", "github-deploy.yml")
GITLAB_DEPLOY = os.path.join(ROOT, "deploy", "ci", "gitlab-deploy.yml")
GITHUB_SCHEMA = os.path.join(ROOT, "deploy", "ci", "github-schema.yml")
GITLAB_SCHEMA = os.path.join(ROOT, "deploy", "ci", "gitlab-schema.yml")
GITHUB_CAPTURE = os.path.join(ROOT, "deploy", "ci", "github-capture.yml")
GITLAB_CAPTURE = os.path.join(ROOT, "deploy", "ci", "gitlab-capture.yml")
GITHUB_REHEARSE = os.path.join(ROOT, "deploy", "ci", "github-rehearse.yml")
GITLAB_REHEARSE = os.path.join(ROOT, "deploy", "ci", "gitlab-rehearse.yml")
RELEASE = os.path.join(ROOT, ".github", "workflows", "release.yml")
PULL_REQUEST = os.path.join(ROOT, ".github", "workflows", "pull-request.yml")
CHECKS = os.path.join(ROOT, ".github", "workflows", "checks.yml")
NIGHTLY = os.path.join(ROOT, ".github", "workflows", "nightly.yml")
HOOKS = os.path.join(ROOT, ".pre-commit-hooks.yaml")


def load(path: str) -> Dict[Any, Any]:
    with open(path) as file:
        loaded: Dict[Any, Any] = yaml.safe_load(file)
    return loaded


def scripts() -> List[str]:
    steps = [step for path in (GITHUB, GITHUB_DEPLOY, GITHUB_SCHEMA) for job in load(path)["jobs"].values() for step in job["steps"]]
    jobs = [job for path in (GITLAB, GITLAB_DEPLOY, GITLAB_SCHEMA) for job in load(path).values()]
    return [step["run"] for step in steps if "run" in step] + [line for job in jobs for line in job.get("script", [])]


def deployment_scripts(event: str) -> List[str]:
    return [step["run"] for step in load(GITHUB_DEPLOY)["jobs"]["eu"]["steps"] if "if" in step and recipes.runs_on(step, event)]


def run_steps(steps: List[str], **variables: str) -> "subprocess.CompletedProcess[str]":
    """Runs GitHub steps in an empty directory, with a `docker` that only prints its arguments."""
    with contextlib.closing(ScratchDirectory("runner")) as scratch:
        docker = Path(scratch.path, "docker")
        docker.write_text('#!/bin/sh\ncat > /dev/null\necho docker "$@"\n')
        docker.chmod(0o755)
        runner = {"RUNNER_TEMP": scratch.path, "GITHUB_ENV": os.devnull, "GITHUB_PATH": os.devnull}
        env = {"PATH": f"{scratch.path}:{os.environ['PATH']}", **load(GITHUB_DEPLOY)["env"], **runner, **variables}
        return subprocess.run(["bash", "-ec", "\n".join(steps)], input="", capture_output=True, text=True, cwd=scratch.path, env=env)


def python(*arguments: str, cwd: str = ROOT, **env: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(
        [sys.executable, "-m", *arguments], capture_output=True, text=True, timeout=120, cwd=cwd, env={**os.environ, **env}
    )


class CiTest(unittest.TestCase):
    def test_schemas(self) -> None:
        for schema, paths in (
            (
                "vendor.github-workflows",
                [GITHUB, GITHUB_DEPLOY, GITHUB_SCHEMA, GITHUB_CAPTURE, GITHUB_REHEARSE, RELEASE, PULL_REQUEST, CHECKS, NIGHTLY],
            ),
            ("vendor.gitlab-ci", [GITLAB, GITLAB_DEPLOY, GITLAB_SCHEMA, GITLAB_CAPTURE, GITLAB_REHEARSE]),
        ):
            done = python("check_jsonschema", "--builtin-schema", schema, *paths)
            self.assertEqual(done.returncode, 0, done.stdout)
        done = python("pre_commit", "validate-manifest", HOOKS)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_commands_and_flags_exist(self) -> None:
        used = []
        for script in scripts():
            done = subprocess.run(["bash", "-n", "-c", script], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, f"{script}\n{done.stderr}")
            for command in re.findall(r"(?:^|\s)syzygy ([a-z]+ .*?)(?:\s[|>]|$)", script):
                words = shlex.split(command)
                used.append(words[0])
                self.assertLessEqual(
                    {word for word in words if word.startswith("--")}, flags_in(help_of(os.environ["SYZYGY"], words[0])), script
                )
        self.assertEqual(sorted(used), ["check"] * 7 + ["drift"] * 2 + ["lint"] + ["migrate"] * 12 + ["verify"] * 2)

    def test_a_scheduled_run_only_migrates_after_the_deployment(self) -> None:
        workflow = load(GITHUB_DEPLOY)
        self.assertIn("schedule", workflow[True])  # YAML reads `on` as true
        scheduled = deployment_scripts("schedule")
        self.assertEqual(scheduled, ["syzygy migrate --post-deploy"])
        self.assertEqual(load(GITLAB_DEPLOY)["post-deploy"]["script"], scheduled)

    def test_each_github_region_waits_for_the_one_before(self) -> None:
        jobs = load(GITHUB_DEPLOY)["jobs"]
        self.assertEqual({name: job.get("needs") for name, job in jobs.items()}, {"eu": None, "us": "eu", "ap": "us"})
        for name, job in jobs.items():
            self.assertEqual(job["env"], {"SYZYGY_REGION": name, "DATABASE_URL": "${{ secrets.DATABASE_URL_%s }}" % name.upper()})
            self.assertIn(f"'{name}'", job["environment"])
            self.assertEqual(job["steps"], jobs["eu"]["steps"])

    def test_the_check_edits_only_its_own_comment(self) -> None:
        step = load(GITHUB)["jobs"]["migrations"]["steps"][-1]
        mark = step["env"]["MARK"]
        gh = 'gh() { if [ "$2" = --paginate ]; then jq "$5" <<<"$COMMENTS"; else echo "$4 $5"; cat "${7#body=@}"; fi; }'
        coverage = {"id": 3, "user": {"login": "github-actions[bot]"}, "body": "Coverage: 80%"}
        quotation = {"id": 1, "user": {"login": "octocat"}, "body": f"> {mark}"}
        own = {**coverage, "id": 21, "body": f"No findings.\n{mark}"}
        for comments, request in (
            ([quotation, coverage], "POST repos/o/r/issues/7/comments"),
            ([quotation, own, {**own, "id": 22}, coverage], "PATCH repos/o/r/issues/comments/21"),
        ):
            done = run_steps([gh, step["run"]], MARK=mark, NUMBER="7", GITHUB_REPOSITORY="o/r", COMMENTS=json.dumps(comments))
            lines = done.stdout.splitlines()
            self.assertEqual((done.returncode, lines[0], lines[-1]), (0, request, mark), done.stderr)

    def test_a_scheduled_gitlab_job_waits_for_no_other(self) -> None:
        self.assertEqual([load(GITLAB_DEPLOY)["post-deploy"].get("needs"), load(GITLAB_SCHEMA)["drift"].get("needs")], [[], []])

    def test_a_rollback_deploys_an_earlier_commit_under_its_full_hash(self) -> None:
        check, *deployment = deployment_scripts("workflow_dispatch")
        self.assertEqual(deployment, deployment_scripts("push"))
        history = """
            git init -qb main && git commit -qm 1 --allow-empty && git tag v1 && git commit -qm 2 --allow-empty
            git switch -qc unmerged v1 && git commit -qm 3 --allow-empty && GITHUB_SHA=$(git rev-parse main)
        """
        for commit, code in {"$(git rev-parse v1)": 0, "v1": 1, "$(git rev-parse unmerged)": 1}.items():
            done = run_steps([history, f"SYZYGY_RELEASE={commit}; git checkout -q $SYZYGY_RELEASE", check], **GIT_SETTINGS)
            self.assertEqual((done.returncode, "::error::" in done.stdout), (code, code != 0), done.stderr)

    def test_every_setting_reaches_the_container(self) -> None:
        (set_up,) = [step for step in load(GITHUB_DEPLOY)["jobs"]["eu"]["steps"] if step.get("name") == "Set up syzygy"]
        settings = dict.fromkeys(("DATABASE_URL", "SYZYGY_REGION", "SYZYGY_TARGET", "SYZYGY_REGIONS", "SYZYGY_HOLD"), "value")
        done = run_steps([set_up["run"], "bin/syzygy migrate"], **dict.fromkeys(set_up["env"], "secret"), **settings)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertLessEqual(set(settings), set(re.findall(r"--env (\S+)", done.stdout)))
        self.assertNotIn("--env REGISTRY_PASSWORD", done.stdout)

    def test_a_check_logs_in_first_if_it_has_the_secrets(self) -> None:
        for path in (GITHUB, GITHUB_SCHEMA, GITHUB_REHEARSE):
            job = next(iter(load(path)["jobs"].values()))
            first = next(step["run"] for step in job["steps"] if "run" in step)
            for password, expected in {"secret": "docker login --username ci --password-stdin registry.example.com\n", "": ""}.items():
                done = run_steps([first], REGISTRY_USER="ci", REGISTRY_PASSWORD=password)
                self.assertEqual((done.returncode, done.stdout), (0, expected), path)

    def test_the_job_that_replays_a_branch_has_no_secrets(self) -> None:
        workflow = load(GITHUB)
        replaying = [job for job in workflow["jobs"].values() if "--scratch" in json.dumps(job)]
        self.assertEqual([job["permissions"] for job in replaying], [{"contents": "read"}])
        self.assertNotRegex(json.dumps([replaying, workflow["env"]]), r"secrets\.|github\.token")

    def test_only_a_failure_before_the_post_deploy_stage_stops_a_release(self) -> None:
        github = deployment_scripts("push")
        gitlab = load(GITLAB_DEPLOY)[".deploy"]
        for lines, tolerated in ((github, 0), (gitlab["script"], gitlab["allow_failure"]["exit_codes"])):
            for failing, code in (("--pre-deploy", 80), ("--post-deploy --deployed", tolerated)):
                stubs = f'syzygy() {{ [ "$*" != "migrate {failing}" ] || {{ echo failed; return 80; }}; }}; ./deploy() {{ :; }}'
                done = subprocess.run(["bash", "-e", "-c", "\n".join([stubs, *lines])], capture_output=True, text=True)
                self.assertEqual((done.returncode, done.stdout.split()[:1]), (code, ["failed"]), done.stderr)

    def test_the_release_calls_what_there_is(self) -> None:
        steps = [step["run"] for job in load(RELEASE)["jobs"].values() for step in job.get("steps", []) if "run" in step]
        said = subprocess.run([os.path.join(ROOT, "dev"), "help"], capture_output=True, text=True).stdout
        for script in steps:
            done = subprocess.run(["bash", "-n", "-c", script], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, f"{script}\n{done.stderr}")
            for command in re.findall(r"\./dev ([a-z-]+)", script):
                self.assertIn(f"\n  ./dev {command} ", said)
        version = subprocess.run([os.path.join(ROOT, "dev"), "version"], capture_output=True, text=True).stdout
        self.assertRegex(version, r"\A\d+\.\d+\.\d+\n\Z")

    def test_the_release_reruns_no_test(self) -> None:
        self.assertEqual(load(RELEASE)["env"]["SYZYGY_TEST_RERUN"], "0")
        self.assertEqual(load(CHECKS)["jobs"]["check"]["env"]["SYZYGY_TEST_RERUN"], "0")

    def test_the_release_waits_for_every_check(self) -> None:
        jobs = load(RELEASE)["jobs"]
        self.assertIn("checks", jobs["publish"]["needs"])
        for workflow in (RELEASE, NIGHTLY):  # without inputs, so every check runs with a fresh seed
            self.assertEqual(load(workflow)["jobs"]["checks"], {"uses": "./.github/workflows/checks.yml"})
        self.assertIn(
            './dev check "$JOB"', [line for step in load(CHECKS)["jobs"]["check"]["steps"] for line in step.get("run", "").splitlines()]
        )

    def test_the_workflows_name_checks_that_exist(self) -> None:
        named = " ".join(job["with"]["checks"] for path in (PULL_REQUEST, NIGHTLY) for job in load(path)["jobs"].values() if "with" in job)
        done = subprocess.run([os.path.join(ROOT, "dev"), "check", "--list", *named.split()], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertLessEqual({"asan", "tsan", "corpus-sample", "package"}, set(named.split()))

    def test_the_containers_let_the_tests_work_in_memory(self) -> None:
        (needed,) = re.findall(r"/dev/shm .* -gt \$\(\((\d+) << 20", Path(ROOT, "scripts/test.sh").read_text())
        for path, job in ((PULL_REQUEST, "ci"), (CHECKS, "check"), (RELEASE, "packages")):
            (size,) = re.findall(r"--tmpfs /dev/shm:exec,size=(\d+)g", load(path)["jobs"][job]["container"]["options"])
            self.assertGreater(int(size), int(needed), path)

    def test_the_oldest_supported_postgresql_is_the_oldest_that_is_checked(self) -> None:
        oldest, newest = re.findall(r"(?m)^(?:old|new)est_postgres=(\d+)", Path(ROOT, "scripts/checks.sh").read_text())
        self.assertIn(f"kOldestSupportedPostgres = {oldest};", Path(ROOT, "src/shared/base/postgres_support.h").read_text())
        manual = "".join(page.read_text() for page in Path(ROOT, "docs").rglob("*.md"))
        self.assertEqual(set(re.findall(r"supports PostgreSQL (\d+) to (\d+)", manual)), {(oldest, newest)})

    def test_nothing_runs_where_no_migration_changed(self) -> None:
        for changes in (load(GITHUB)[True]["pull_request"], load(GITLAB)["migrations"]["rules"][0]["changes"]):  # YAML reads `on` as true
            self.assertTrue(any(path.startswith("migrations/") for path in changes["paths"]))
            self.assertIn("syzygy.toml", changes["paths"])

    def test_the_hook_finds_what_a_commit_brings(self) -> None:
        with contextlib.closing(ScratchDirectory("hook")) as opened:
            scratch = opened.path

            def git(directory: str, *words: str) -> None:
                subprocess.run(
                    ["git", "-C", directory, "-c", "user.name=a", "-c", "user.email=a@b", *words], check=True, capture_output=True
                )

            hooks, project = os.path.join(scratch, "hooks"), os.path.join(scratch, "project")
            os.makedirs(hooks)
            os.makedirs(os.path.join(project, "migrations"))
            with open(HOOKS) as source, open(os.path.join(hooks, ".pre-commit-hooks.yaml"), "w") as copy:
                copy.write(source.read())
            for name, text in (("1_a", "CREATE TABLE t (a int);"), ("2_b", "CREATE INDEX i ON t (a);"), ("3_c", "SELECT 1;")):
                with open(os.path.join(project, "migrations", name + ".sql"), "w") as file:
                    file.write(text + "\n")
            for directory in (hooks, project):
                git(directory, "init", "-q")
                git(directory, "add", ".")
                git(directory, "commit", "-qm", "one")
            path = os.path.dirname(os.environ["SYZYGY"]) + os.pathsep + os.environ["PATH"]
            for file, code in (("2_b", 1), ("3_c", 0)):
                done = python("pre_commit", "try-repo", hooks, "syzygy-lint", "--files", f"migrations/{file}.sql", cwd=project, PATH=path,
                              PRE_COMMIT_HOME=os.path.join(scratch, "home"))  # fmt: skip
                self.assertEqual(done.returncode, code, done.stdout + done.stderr)
                self.assertEqual("create-index" in done.stdout, code == 1, done.stdout)


if __name__ == "__main__":
    unittest.main()
