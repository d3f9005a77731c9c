"""A project that lists its regions: a checkout per release, and the commands of its pipelines and instances."""

import json
import os
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any

from .processes import BOUND, Process, wait_until
from .site import CliTest, Ended, Site

REGIONS = ("eu", "us", "ap")
PARCELS = "CREATE TABLE parcels (id int, fax text);"
ADD_COLOUR = "ALTER TABLE parcels ADD COLUMN colour text;"
DROP_FAX = "ALTER TABLE parcels DROP COLUMN fax;"


class Shop:
    """Its commands get only syzygy.toml, DATABASE_URL, SYZYGY_REGION and SYZYGY_RELEASE."""

    def __init__(self, site: Site) -> None:
        self.site = site

    def checkout(self, release: str) -> Path:
        return Path(self.site.path(release))

    def release(self, name: str, base: str = "", **migrations: str) -> None:
        if base:
            shutil.copytree(self.checkout(base), self.checkout(name))
        else:
            (self.checkout(name) / "migrations").mkdir(parents=True)
            self.configure(name)
        self.site.write(str(self.checkout(name) / "migrations"), **migrations)

    def configure(self, release: str, **keys: Any) -> None:
        """Writes the release's syzygy.toml. A key that is None is left out."""
        keys = {"target": self.site.target, "daemon": self.site.daemon.grpc, "regions": REGIONS, **keys}
        lines = [f"{key} = {json.dumps(value)}\n" for key, value in keys.items() if value is not None]
        (self.checkout(release) / "syzygy.toml").write_text("".join(lines))

    def environment(self, region: str, release: str, **more: str) -> dict[str, str]:
        return {**os.environ, "DATABASE_URL": self.site.database, "SYZYGY_REGION": region, "SYZYGY_RELEASE": release, **more}

    def run(self, region: str, release: str, *arguments: str, below: str = "", **env: str) -> Ended:
        done = subprocess.run(
            [os.environ["SYZYGY"], *arguments],
            cwd=self.checkout(release) / below,
            env=self.environment(region, release, **env),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=BOUND,
        )
        return Ended(done.returncode, done.stdout, done.stderr)

    def start(self, region: str, release: str, *arguments: str, prefix: tuple[str, ...] = (), **env: str) -> Process:
        name = f"{region}-{release}-{len(self.site.runs)}"
        command = ["env", "-C", str(self.checkout(release)), *prefix, os.environ["SYZYGY"], *arguments]
        self.site.runs[name] = Process(command, self.site.path(f"{name}.log"), env=self.environment(region, release, **env))
        return self.site.runs[name]

    def instance(self, region: str, release: str) -> Process:
        """Returns once the application runs."""
        instance = self.start(region, release, "run", "--", "sh", "-c", "echo serving; exec sleep 1000")
        wait_until(f"{release} runs in {region}", lambda: "serving" in instance.output() or not instance.running())
        assert instance.running(), instance.output()
        return instance

    def running(self) -> list[tuple[str, str]]:
        """The region and release of each instance that the daemon counts."""
        status = json.loads(self.run("eu", "v1", "status", "--output", "json").out)
        return sorted((one["party"], one["release"]) for one in status.get("running", []))


class ShopTest(CliTest):
    """Each test starts with v1 applied. v2 adds the column colour, and drops fax."""

    on_postgres = False

    def setUp(self) -> None:
        super().setUp()
        self.shop = Shop(self.site(self.on_postgres))
        self.shop.release("v1", m0001_parcels=PARCELS)
        self.shop.release("v2", "v1", m0002_colour=ADD_COLOUR, m0003_fax=DROP_FAX)
        self.pre_deploy("eu", "v1")

    def ends(self, code: int, run: Ended, *said: str) -> Ended:
        self.assertEqual(run.code, code, run.out + run.err)
        for text in said:
            self.assertIn(text, run.out + run.err)
        return run

    def pre_deploy(self, region: str, release: str) -> Ended:
        return self.ends(0, self.shop.run(region, release, "migrate", "--pre-deploy"))

    def post_deploy(self, region: str, release: str, outcome: str, *said: str) -> Any:
        run = self.ends(0, self.shop.run(region, release, "migrate", "--post-deploy", "--output", "json"), *said)
        self.assertEqual(json.loads(run.out)["outcome"], outcome, run.err)
        self.assertNotRegex(run.err, r"\b(party|parties|roster|lapsed|generation|here)\b")
        return json.loads(run.out)

    def applied(self) -> list[str]:
        listed = json.loads(self.shop.run("eu", "v2", "list", "--output", "json").out)
        return [one["id"] for one in listed["migrations"] if one["state"] == "applied"]

    def stop(self, instance: Process) -> None:
        instance.stop(signal.SIGTERM)
