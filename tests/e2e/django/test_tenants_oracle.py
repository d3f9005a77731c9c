"""Ships renames, drops and backfills to a django-tenants project in two regions, while old and new code serve every tenant.

No request may fail, every write in the ledger must be there, and all schemas must end equal. $SYZYGY_SEED chooses the faults and where they
strike. $SYZYGY_TENANT_RELEASES and $SYZYGY_TEST_TENANTS set the size.
"""

import itertools
import json
import os
import random
import signal
import subprocess
import unittest
from collections import Counter
from pathlib import Path

from ..support.processes import wait_until
from .tenant_site import ORDERS, TenantCase

SEED = os.environ.get("SYZYGY_SEED", "1")
RELEASES = int(os.environ.get("SYZYGY_TENANT_RELEASES", "1"))
TENANTS = int(os.environ.get("SYZYGY_TEST_TENANTS", "2"))
ROWS, BONUS = 260, 100_000  # more rows than one batch of the backfill has
BACKFILL = f"""
from django.db.models import Q
from syzygy_client.operations import ForEachRow
def reward(apps, order):
    order.points += {BONUS}
    order.save(update_fields=["points"])
"""
DORMANT = "dormant"  # it has no domain, so a restore from its backup loses no write


class OracleTest(TenantCase):
    regions = ["eu", "us"]

    def test_releases(self):
        print(f"SYZYGY_SEED={SEED}")
        self.chance, self.numbers = random.Random(SEED), itertools.count(1)
        self.running, self.ledger = {}, []
        self.site.write("application.py", Path(__file__).with_name("tenant_application.py").read_text())
        self.settings(f"TENANT_LIMIT_SET_CALLS = {self.chance.random() < 0.5}")
        self.begin()
        faults = self.chance.sample([signal.SIGKILL, signal.SIGSTOP], 2)
        for number in range(1, RELEASES + 1):
            # A frozen pre-deploy run keeps its locks for 15 s, which the smallest size cannot afford.
            self.ship(number, *(faults if number > 1 else (signal.SIGKILL, signal.SIGSTOP)))
            faults.reverse()
        self.withdraw_a_drop(f"v{RELEASES}")
        self.stop("kept")
        self.assert_ledger()
        self.assert_all_equal()
        print(f"{len(self.ledger)} requests to {len(self.tenants())} tenants")

    def fields(self, number, memo=True):
        spares = [f"spare{later} = IntegerField(default=0)" for later in range(number + 1, RELEASES + 1)]
        always = ["token = TextField()", "points = BigIntegerField(default=0)", f"title{number} = TextField(db_index=True)"]
        return always + spares + ["memo = TextField(null=True)"] * memo

    def begin(self):
        self.release("v0", Order=self.fields(0))
        self.manage("migrate", "--pre-deploy", release="v0")
        self.seeded = [f"t{number}" for number in range(TENANTS - 1)] + [DORMANT]
        self.ends(self.sign_up("v0", *self.seeded))
        rows = f"Order(token=f'seed-{{n}}', title0=f'seed-{{n}}', memo='kept') for n in range(1, {ROWS + 1})"
        self.code(f"from django.db import connection\nfor t in {self.seeded}: connection.set_schema(t); Order.objects.bulk_create({rows})")
        self.sql(f"DELETE FROM customers_domain WHERE domain = '{DORMANT}'")
        self.backup = self.dump(f"--schema={DORMANT}")
        self.serve("v0")

    def ship(self, number, early_fault, late_fault):
        old, new = f"v{number - 1}", f"v{number}"
        self.site.apps = self.chance.choice(ORDERS)
        self.models(Order=self.fields(number))
        self.manage("makemigrations", answers="y\n")
        loop = 'ForEachRow("Order", reward, where=Q(token__startswith="seed"))'
        self.add_migration("reward", loop, BACKFILL, atomic=False, stage="post_deploy")
        self.build(new)

        def during_pre_deploy():
            self.can_deploy(old, but_not=new)
            self.new_tenant(old, may_clone=False)

        self.interrupt(early_fault, new, ["--pre-deploy"], during_pre_deploy)
        self.serve(new)
        self.new_tenant(new)
        if number == 1 or self.chance.random() < 0.5:
            self.roll_back(old, new)
        self.stop(old)
        for region in self.regions:
            self.migrate(new, "--deployed", "--hold=1h", region=region)
        self.assertEqual(self.having(f"title{number - 1}") & self.having(f"spare{number}"), set(self.tenants()))

        def during_post_deploy():
            self.can_deploy(new, but_not=old)
            self.new_tenant(new, may_clone=False)

        self.migrate(new, "--deployed", "--hold=1s", region="us")
        self.interrupt(late_fault, new, ["--deployed", "--hold=1s", "--quorum-timeout=100"], during_post_deploy)
        self.assertEqual(self.having(f"title{number - 1}") | self.having(f"spare{number}"), set())
        if number == 1 or self.chance.random() < 0.5:
            script = f"DROP SCHEMA {DORMANT} CASCADE;\n{self.backup}"
            psql = [self.postgres.program("psql"), "-1", "-v", "ON_ERROR_STOP=1", self.url]
            subprocess.run(psql, input=script, text=True, check=True, capture_output=True)
            self.assertIn("catching up", self.migrate(new))
        self.assert_all_equal()

    def interrupt(self, fault, release, flags, meanwhile):
        """The other region finishes the stage. A frozen applier wakes up afterwards."""
        with self.stopped_in(self.chance.choice(self.tenants()), lambda: self.start(release, "migrate", *flags)) as applier:
            applier.popen.send_signal(fault)
        meanwhile()
        successor = self.start(release, "migrate_schemas", *flags, region="us")
        self.ends(successor)
        if fault == signal.SIGSTOP:
            applier.popen.send_signal(signal.SIGCONT)
            self.ends(applier)

    def roll_back(self, old, new):
        self.migrate(new, "--deployed")
        self.migrate(old, "--pre-deploy")
        self.stop(new)
        self.migrate(old, "--deployed")
        self.ends(self.sign_up(old, "refused"), code=65)
        self.ends(self.sign_up(old, f"clone{next(self.numbers)}", TEMPLATE=DORMANT))
        self.migrate(new, "--pre-deploy")
        self.serve(new)

    def withdraw_a_drop(self, last):
        self.release("dropped", Order=self.fields(RELEASES, memo=False))
        self.migrate("dropped", "--pre-deploy")
        self.serve("dropped")
        self.stop(last)
        self.migrate("dropped", "--deployed")
        self.gate("--pause")
        self.migrate("dropped", "--deployed", region="us")
        self.release("kept", "--take-back", Order=self.fields(RELEASES))
        self.migrate("kept", "--pre-deploy")
        self.serve("kept")
        self.stop("dropped")
        self.gate("--resume")
        for region in self.regions:
            self.migrate("kept", "--deployed", region=region)

    def migrate(self, release, *flags, region="eu"):
        return self.manage(self.chance.choice(["migrate", "migrate_schemas"]), *flags, release=release, region=region)

    def can_deploy(self, release, but_not):
        self.syzygy("can-deploy", "--release", release)
        self.syzygy("can-deploy", "--release", but_not, code=65)

    def new_tenant(self, release, may_clone=True):
        template = self.chance.choice(["", DORMANT]) if may_clone else ""  # a clone waits for an applier that is frozen in its template
        self.ends(self.sign_up(release, f"new{next(self.numbers)}", atomic=self.chance.random() < 0.5, TEMPLATE=template))

    def serve(self, release):
        instance = f"{release}.{next(self.numbers)}"
        for region in self.regions:
            self.report(release, region, instance=f"{region}-{instance}")
        code = f"import application; application.serve({instance!r}, {ROWS})"
        self.running[release] = instance, self.start(release, "shell", "-v0", "-c", code, SYZYGY_SEED=SEED)

    def stop(self, release):
        """Once it has served every tenant."""
        instance, process = self.running.pop(release)
        served = [f'["{tenant}"' for tenant in self.tenants() if tenant != DORMANT]
        wait_until(f"{release} has served all", lambda: all(map(process.output().__contains__, served)) or not process.running())
        process.popen.terminate()
        self.ledger += map(json.loads, self.ends(process).splitlines())
        for region in self.regions:
            for other, (name, _) in self.running.items():  # so that they do not count as silent
                self.report(other, region, instance=f"{region}-{name}")
            self.report(release, region, ended=True, instance=f"{region}-{instance}")

    def assert_ledger(self):
        points = Counter((tenant, counted) for tenant, _, counted in self.ledger)
        for tenant in self.tenants():
            seeds = [f"seed-{number}" for number in range(1, ROWS + 1) if tenant in self.seeded]
            expected = [(token, token, RELEASES * BONUS + points[tenant, token], "kept") for token in seeds]
            expected += [(token, token, 0, None) for served, token, _ in self.ledger if served == tenant]
            self.assertCountEqual(
                self.site.query(f"SELECT token, title{RELEASES}, points, memo FROM {tenant}.shop_order"), expected, tenant
            )


if __name__ == "__main__":
    unittest.main()
