"""Ships three releases through three regions under a real kubelet, while the pods write to a ledger. Run by ./dev check kubernetes."""

import os
import re
import subprocess
import sys
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

import yaml

from tests.e2e.kubernetes import images
from tests.e2e.kubernetes.cluster import PATIENCE, Namespace, eventually
from tests.e2e.kubernetes.ledger import Ledger
from tests.e2e.kubernetes.node import Node
from tests.e2e.kubernetes.region import IMAGE, NEVER, Region, name_of
from tests.e2e.support.charts import ROOT, Manifest
from tests.e2e.support.processes import BOUND, Process, ScratchDirectory

MANUAL = Path(ROOT, "docs", "kubernetes.md").read_text()
V1, V2, V3 = "1.42.0", "1.43.0", "1.44.0"  # the manual installs the first
HOLD_SECONDS = 15
GATE_TIMEOUT = f"{PATIENCE / 2:.0f}s"
# As Prometheus would, with the secrets that the manual creates for it.
SCRAPE = """
token=$(kubectl -n syzygy get secret syzygy-token -o jsonpath={.data.prometheus} | base64 -d)
address=$(kubectl -n syzygy get service syzygyd -o jsonpath={.spec.clusterIP})
curl -fsS --cacert tls.crt --resolve "syzygyd.syzygy.svc:7410:$address" --oauth2-bearer "$token" https://syzygyd.syzygy.svc:7410/metrics
"""
# The sequence counts attempts, even those that are rolled back. The test decides when the migration ends.
SLOW = """-- syzygy:stage pre_deploy
DO $$ BEGIN
  PERFORM nextval('attempts');
  WHILE NOT pg_try_advisory_xact_lock(7) LOOP PERFORM pg_sleep(0.2); END LOOP;
END $$;
"""
# Each release's columns, and the migrations that it adds.
RELEASES = {
    V1: (
        ("customer", "fax"),
        {"0001_orders": "CREATE TABLE orders (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, customer text, fax text);"},
    ),
    V2: (
        ("customer", "phone"),
        {
            "0002_slow": SLOW,
            "0003_phone": "ALTER TABLE orders ADD COLUMN phone text;",
            "0004_fax": "ALTER TABLE orders DROP COLUMN fax;",
        },
    ),
    V3: (("buyer", "phone"), {"0005_buyer": "ALTER TABLE orders RENAME COLUMN customer TO buyer;"}),
}


class KubeletTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = self.enterContext(closing(Node()))
        self.charts = self.node.charts()
        self.addCleanup(self.charts.scratch.close)
        self.scratch = Path(self.enterContext(closing(ScratchDirectory("releases"))).path)
        self.ledger = Ledger(self.node)
        self.load_images()
        self.home = Namespace(self.node, "syzygy")
        self.eu = Region(self.node, self.charts, "shop", "eu-west")
        self.us = Region(self.node, self.charts, "shop-us", "us-east")
        self.ap = Region(self.node, self.charts, "shop-ap", "ap-south", migrations={"copyConfig": False})
        self.regions = (self.eu, self.us, self.ap)

    def load_images(self) -> None:
        version = yaml.safe_load(Path(self.charts.path, "syzygy", "Chart.yaml").read_text())["appVersion"]
        self.node.load(images.syzygy(f"registry.example.com/syzygy:{version}", self.node.bin / "kubectl"))
        project = self.scratch / "project"
        (project / "migrations" / "notes").mkdir(parents=True)
        (project / "migrations" / "notes" / "README").write_text("A read-only directory cannot be copied over.\n")
        (project / "syzygy.toml").write_text('dir = "migrations"\n')
        for release, (columns, migrations) in RELEASES.items():
            for name, sql in migrations.items():
                (project / "migrations" / f"{name}.sql").write_text(sql)
            if release == V3:
                split = [os.path.abspath(os.environ["SYZYGY"]), "split", "migrations/0005_buyer.sql", "--bridge-renames"]
                done = subprocess.run(split, cwd=project, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND)
                self.assertEqual(done.returncode, 0, done.stderr)
            self.node.load(self.ledger.image(f"{IMAGE}:{release}", columns, project))

    def test_three_releases_reach_three_regions(self) -> None:
        for step in (
            self.install_as_the_manual_says,
            self.delete_the_applier,
            self.roll_back_during_the_hold,
            self.finish_the_drop,
            self.roll_back_after_the_drop,
            self.restart_sandboxes,
            self.drain_the_daemon_and_a_pod,
            self.wait_for_each_other,
            self.finish_the_rename,
        ):
            began = time.monotonic()
            try:
                step()
                self.assertEqual(self.ledger.failures()[:10], [], "failed requests")
            except (AssertionError, ValueError) as error:
                error.add_note("\n".join(region.describe() for region in self.regions))
                raise
            print(f"\n  {step.__name__.replace('_', ' ')}: {time.monotonic() - began:.0f} s", end="", file=sys.stderr, flush=True)
        self.assertEqual(self.ledger.lost("buyer")[:10], [], "lost writes and wrong reads")
        print(f"\n  {self.ledger.writes()} acknowledged writes; none lost, and no failed request", file=sys.stderr)

    def each(self, action: Callable[[Region], Any], *regions: Region) -> list[Any]:
        """In these regions at once; by default, in all."""
        with ThreadPoolExecutor() as pool:
            return list(pool.map(action, regions or self.regions))

    def columns(self) -> set[str]:
        return {name for (name,) in self.ledger.query("SELECT column_name FROM information_schema.columns WHERE table_name = 'orders'")}

    def await_write(self, pod: Manifest) -> None:
        before = self.ledger.writes(name_of(pod))
        eventually(f"{name_of(pod)} writes", lambda: self.ledger.writes(name_of(pod)) > before or self.ledger.failures())

    def await_release(self, release: str, *regions: Region) -> None:
        self.each(lambda region: (region.await_job(region.pre_deploy_job()), self.await_write(region.serving(release))), *regions)

    def install_as_the_manual_says(self) -> None:
        daemon, application, logs = re.findall(r"(?ms)^```sh\n(.*?)^```$", MANUAL)
        (grants,) = re.findall(r"(?ms)^```sql\n(.*?)^```$", MANUAL)
        (dependency,) = re.findall(r"helm dependency .*\n", application)  # the regions share one copy of the charts

        def install(region: Region) -> None:
            script = re.sub(r"\bshop\b", region.name, application.replace(dependency, ""))
            settings = f"--set replicas=1 --set 'syzygy.postDeploy.schedule={NEVER}' --set syzygy.region={region.region}"
            self.node.shell(self.charts, script.replace("--set syzygy.region=eu-west", settings))

        self.node.shell(self.charts, daemon + dependency)
        self.each(install)
        self.ledger.query(grants)
        self.await_release(V1)
        self.assertIn("/syzygy-migrate] syzygy: ", self.node.shell(self.charts, logs))
        self.assertIn("syzygy_ready", self.node.shell(self.charts, SCRAPE))
        with self.assertRaisesRegex(ValueError, "reporter"):
            self.eu.kubectl("exec", "deployment/orders", "-c", "syzygy-sidecar", "--", "syzygy", "vote", "--withdraw", "--reason=test")

    def delete_the_applier(self) -> None:
        self.ledger.query("CREATE SEQUENCE attempts")
        with self.ledger.connect() as holder:
            holder.execute("SELECT pg_advisory_lock(7)")
            self.eu.upgrade(V2, hold=HOLD_SECONDS)
            eventually("the migration runs", lambda: self.ledger.query("SELECT FROM attempts WHERE is_called"))
            (applier,) = self.eu.items("pods", f"job-name={self.eu.pre_deploy_job()}")
            self.eu.kubectl("delete", "pod", name_of(applier), "--wait=false")
            self.each(lambda region: region.upgrade(V2, hold=HOLD_SECONDS), self.us, self.ap)
            stopping = f"--field-selector=involvedObject.name={name_of(applier)},reason=Killing"
            eventually("the kubelet stops the applier", lambda: self.eu.get("events", stopping)["items"])
            eventually("another Job has started", lambda: self.us.log(f"job/{self.us.pre_deploy_job()}"))
            self.assertEqual([self.ledger.starts(name_of(pod)) for pod in self.eu.pods(V2)], [0], "the new pod waits")
        self.await_release(V2)
        self.assertEqual(self.ledger.query("SELECT last_value FROM attempts"), [(1,)])

    def roll_back_during_the_hold(self) -> None:
        logs = "".join(self.each(Region.run_cron_job))
        hold_ends = time.monotonic() + HOLD_SECONDS
        self.assertIn("the hold has not ended", logs)
        self.assertNotIn("longer than --timeout", logs)
        self.us.helm("rollback", "orders")
        self.await_release(V1, self.us)
        eventually("the hold would have ended", lambda: time.monotonic() > hold_ends)
        self.assertIn("us-east is missing", self.eu.run_cron_job())
        self.assertIn("fax", self.columns())

    def finish_the_drop(self) -> None:
        self.us.upgrade(V2, hold=HOLD_SECONDS, timeout=GATE_TIMEOUT)
        self.await_release(V2, self.us)
        self.assertIn("applied 0004_fax", self.us.run_cron_job())
        self.assertEqual(self.columns(), {"id", "customer", "phone"})

    def roll_back_after_the_drop(self) -> None:
        """The regions have no names, so the Job succeeds, and only the pods can refuse."""
        working = name_of(self.eu.serving(V2))
        self.eu.helm("rollback", "orders", "1")

        def refused_pod() -> str | None:
            for pod in self.eu.pods(V1):
                self.assertEqual(self.ledger.starts(name_of(pod)), 0, "a release that lacks an applied drop has started")
                for status in pod["status"].get("initContainerStatuses", []):
                    if status["lastState"].get("terminated", {}).get("exitCode") == 65:
                        return name_of(pod)
            return None

        refused = eventually("the old release is refused", refused_pod)
        eventually("its log says why", lambda: "it lacks post-deploy migration 0004" in self.eu.log(refused, "syzygy-check"))
        with self.assertRaisesRegex(ValueError, "deadline exceeded|timed out"):
            self.eu.helm("rollback", "orders", "1", "--wait", "--timeout=5s")
        self.eu.helm("rollback", "orders", "2")
        self.assertEqual(name_of(self.eu.serving(V2)), working)

    def restart_sandboxes(self) -> None:
        """The init containers run again, on the read-only files that they have copied. One region has copyConfig=false."""

        def restart(region: Region) -> None:
            pod = region.serving(V2)
            self.node.kill_sandbox(pod)
            eventually(f"{name_of(pod)} starts again", lambda: self.ledger.starts(name_of(pod)) == 2)
            self.await_write(pod)
            copy = region.serving(V2)["status"]["initContainerStatuses"][0]
            self.assertEqual((copy["name"], copy["restartCount"]), ("syzygy-migrations", 1))

        self.each(restart, self.eu, self.ap)

    def drain_the_daemon_and_a_pod(self) -> None:
        """If the pod's end were not reported, it would block the rename."""
        pod = self.us.serving(V2)
        follow = self.node.kubectl_command("--namespace", self.us.name, "logs", "--follow", name_of(pod), "--container=syzygy-sidecar")
        sidecar = Process(follow, str(self.scratch / "sidecar.log"), env=self.charts.env)
        eventually("the log is followed", sidecar.output)
        self.home.kubectl("scale", "statefulset/syzygyd", "--replicas=0")
        eventually("the daemon has stopped", lambda: not self.home.items("pods"))
        self.us.kubectl("delete", "pod", name_of(pod), f"--grace-period={2 * PATIENCE:.0f}", "--wait=false")
        eventually("the sidecar warns", lambda: "could not report that this instance has stopped" in sidecar.output())
        self.home.kubectl("scale", "statefulset/syzygyd", "--replicas=1")
        sidecar.wait(PATIENCE)
        self.assertIn("no confirmation is needed", sidecar.output())
        self.await_write(self.us.serving(V2))

    def wait_for_each_other(self) -> None:
        def upgrade(region: Region) -> None:
            region.upgrade(V3, ["--quorum=3"], args=["--timeout", GATE_TIMEOUT])

        def log(region: Region) -> str:
            return region.log(f"job/{region.pre_deploy_job()}")

        self.each(upgrade, self.eu, self.us)
        eventually("two Jobs wait for the third", lambda: "2 of 3" in log(self.us))
        self.assertNotIn("buyer", self.columns())
        upgrade(self.ap)
        self.await_release(V3)
        logs = self.each(log)
        self.assertEqual(sum("applied 0005_buyer" in text for text in logs), 1, logs)

    def finish_the_rename(self) -> None:
        """The release gate opens only if the end of every instance of the second release was reported."""
        self.assertIn("customer", self.columns())
        logs = self.each(Region.run_cron_job)
        self.assertEqual(self.columns(), {"id", "buyer", "phone"}, logs)
        self.each(lambda region: self.await_write(region.serving(V3)))


if __name__ == "__main__":
    unittest.main()
