"""The jobs of deploy/ci, read from those files, and a runner for them."""

import os
import re
import select
import signal
import subprocess
import time
from contextlib import suppress
from pathlib import Path
from typing import Callable, NamedTuple

import yaml

from ..support.processes import BOUND

DEPLOY_REQUEST = b"::deploy::\n"
# The repository's ./deploy, which leaves the rollout to the runner.
DEPLOY_SCRIPT = f"#!/bin/sh\necho {DEPLOY_REQUEST.decode()}read -r code && exit $code\n"


class Job(NamedTuple):
    script: str
    variables: dict[str, str]  # may contain {region} and {commit}
    tolerated: tuple[int, ...] = ()  # exit codes after which the pipeline continues


class Recipe(NamedTuple):
    name: str
    deploy: Job
    schedule: Job


class Result(NamedTuple):
    passed: bool  # the pipeline continues
    warned: bool  # it passed, but reported a failure
    cancelled: bool
    output: str


def runs_on(step: dict[str, str], event: str) -> bool:
    """Evaluates the condition of a GitHub step, which compares the event's name."""
    if "if" not in step:
        return True
    operator, name = re.fullmatch(r"github\.event_name ([=!]=) '(\w+)'", step["if"]).groups()
    return (name == event) == (operator == "==")


def github(directory: Path) -> Recipe:
    workflow = yaml.safe_load((directory / "github-deploy.yml").read_text())
    job = next(iter(workflow["jobs"].values()))
    meanings = {job["env"]["SYZYGY_REGION"]: "{region}", "${{ inputs.commit || github.sha }}": "{commit}"}
    variables = {name: meanings[value] for name, value in {**workflow["env"], **job["env"]}.items() if value in meanings}
    steps = [step for step in job["steps"] if "run" in step and step["name"] != "Set up syzygy"]  # that step needs Docker

    def on(event: str) -> Job:
        return Job("\n".join(step["run"] for step in steps if runs_on(step, event)), variables)

    return Recipe("GitHub", on("push"), on("schedule"))


def gitlab(directory: Path) -> Recipe:
    jobs = yaml.safe_load((directory / "gitlab-deploy.yml").read_text())
    variables = {name: value.replace("$CI_COMMIT_SHA", "{commit}") for name, value in jobs[".region"]["variables"].items()}

    def named(name: str) -> Job:
        tolerated = (jobs[name]["allow_failure"]["exit_codes"],) if "allow_failure" in jobs[name] else ()
        return Job("\n".join(jobs[name]["script"]), {**variables, "SYZYGY_REGION": "{region}"}, tolerated)

    return Recipe("GitLab", named(".deploy"), named("post-deploy"))


def run_job(job: Job, checkout: Path, env: dict[str, str], deploy: Callable[[], bool], cancel_at: str = "") -> Result:
    """Calls `deploy` for the script's ./deploy. Cancels the job if that returns False, or once it has printed `cancel_at`."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "bufsize": 0}
    output, cancelled = b"", False
    with subprocess.Popen(["bash", "-ec", job.script], cwd=checkout, env=env, start_new_session=True, **pipes) as shell:
        until = time.monotonic() + BOUND
        try:
            while chunk := _read(shell, until, output):
                output += chunk
                cancels = bool(cancel_at) and cancel_at.encode() in output
                if DEPLOY_REQUEST in output and not cancelled and not cancels:
                    cancels = not deploy()
                    if not cancels:
                        shell.stdin.write(b"0\n")
                output = output.replace(DEPLOY_REQUEST, b"")
                if cancels and not cancelled:
                    cancelled = True
                    os.killpg(shell.pid, signal.SIGTERM)
            code = shell.wait()
        finally:
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
    passed = not cancelled and code in (0, *job.tolerated)
    return Result(passed, passed and (code != 0 or b"::error::" in output), cancelled, output.decode())


def _read(shell: subprocess.Popen, until: float, so_far: bytes) -> bytes:
    """Empty once every process of the job has exited."""
    ready = select.select([shell.stdout], [], [], max(0, until - time.monotonic()))[0]
    assert ready, f"the job did not end within {BOUND:g} s:\n{so_far.decode()}"
    return shell.stdout.read(1 << 16)
