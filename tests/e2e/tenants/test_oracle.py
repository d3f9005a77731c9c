"""A small fleet survives some disturbances, and the oracle notices the fault of a loop over the tenants. See tenant_oracle/."""

import os
import unittest
from urllib.parse import quote

from ..support.size import long_only
from ..tenant_oracle import disturbances
from ..tenant_oracle.releases import Change
from ..tenant_oracle.team import SETTINGS, Team
from ..tenant_oracle.trial import Episode, play


class LoopingTeam(Team):
    """Migrates each tenant as a target of its own, to which no instance reports."""

    def merge(self):
        super().merge()
        self.fleet.configure(self.new.name, tenants=None, **SETTINGS)

    def attempt(self, job, **env):
        if job.arguments[0] == "migrate":
            for number, tenant in enumerate(self.fleet.tenants):
                url = f"{self.fleet.databases[tenant].url}?search_path=%22{quote(tenant)}%22"
                super().attempt(job.plus("--app", tenant, "--target", f"tenant-{number}", "--database", url))
        return super().attempt(job, **env)


class TenantOracle(unittest.TestCase):
    def test_no_request_fails_and_all_schemas_end_equal(self):
        seed, log = int(os.environ.get("SYZYGY_SEED", "1")), []
        episode = Episode(Change.RENAME, disturbances.sign_up_during_run, disturbances.frozen_applier)
        try:
            play(seed, [episode], 2, log.append)
        except Exception:
            print(*log, f"Replay with SYZYGY_SEED={seed}", sep="\n")
            raise

    @long_only
    def test_a_loop_drops_a_column_of_the_old_release(self):
        episode = Episode(Change.DROP, disturbances.undisturbed, disturbances.straggler)
        with self.assertRaisesRegex(AssertionError, "a request of v1 has failed in .* does not exist"):
            play(1, [episode], 1, lambda _: None, LoopingTeam)


if __name__ == "__main__":
    unittest.main()
