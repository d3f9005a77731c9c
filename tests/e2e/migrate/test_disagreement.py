"""What parties are told when they have the same migrations, but give one of them another stage or transaction mode."""

import os
import unittest
from pathlib import Path

from ..support.processes import BOUND, SLOWNESS, Process, wait_until
from ..support.site import CliTest, Site, syzygy

USERS = "CREATE TABLE users (id int);"
EMAIL = "ALTER TABLE users ADD COLUMN email text;"


class SameMigrationsDifferentPlans(CliTest):
    """eu-west takes migration 0002 for pre-deploy, and us-east, with an override, for post-deploy."""

    ADVICE = "use the same client build (see syzygy --version) and stage settings in all regions"

    def setUp(self) -> None:
        super().setUp()
        self.client = f"(client {syzygy('--version').out.split()[1]})"

    def regions(self, **more: str) -> tuple[Site, list[str]]:
        """The site, and the flags for the override."""
        site = self.site(m0001_users=USERS)
        self.assertEqual(site.alone().code, 0)
        site.write(m0002_email=EMAIL, **more)
        Path(site.path("override.toml")).write_text('[stages.override]\n"0002" = "post_deploy"\n')
        return site, ["--config", site.path("override.toml")]

    def start(self, site: Site, party: str, *more: str) -> Process:
        run = site.start(*site.migrate(party, *more, quorum=2), name=party)
        site.until(f"1 of 2 here: {party}")
        return run

    def test_both_stages_are_named_and_the_advice_works(self) -> None:
        site, override = self.regions()
        text = (
            "step 0002_email has the same checksum in both plans; "
            f"it has stage pre_deploy for eu-west {self.client}, but has stage post_deploy for us-east {self.client}; {self.ADVICE}"
        )
        west = self.start(site, "eu-west")
        east = syzygy(*site.migrate("us-east", *override, "--timeout", f"{4 * SLOWNESS}s", quorum=2))
        self.assertIn(text, east.err.partition("timed out")[2], east.err)
        self.assertNotIn("Deploy the same migrations", east.err)
        wait_until("the waiting party reports it", lambda: f"us-east has a different plan: {text}" in west.output())
        site.until(f"us-east joined with a different plan and left: {text}.")
        self.assertEqual(syzygy(*site.migrate("us-east", quorum=2)).code, 0)
        self.assertEqual(west.wait(BOUND), 0, west.output())

    def test_both_transaction_modes_are_named(self) -> None:
        site = self.site()
        other = Path(site.path("other"))
        other.mkdir()
        for directory in (Path(site.dir), other):
            (directory / "V1__users.sql").write_text(USERS)
        (other / "V1__users.sql.conf").write_text("executeInTransaction=false\n")
        self.start(site, "eu-west")
        site.start("migrate", *site.common("us-east", 2), "--database", site.database, "--dir", str(other), name="us-east")
        site.until(f"it runs in a transaction for eu-west {self.client}, but runs without a transaction for us-east {self.client}; use the")

    def test_a_plan_for_one_stage_omits_the_step(self) -> None:
        omitted = f"step 0002_email is in the pre_deploy plan of eu-west {self.client}, but not in that of us-east {self.client}"
        for release, rest in (
            (["--release", "v2"], ", whose release has the same migration; check --to, and "),
            ([], "; deploy the same migrations, and "),
        ):
            with self.subTest(release=release):
                site, override = self.regions(m0003_teams="CREATE TABLE teams (id int);")
                self.start(site, "eu-west", "--pre-deploy", *release)
                self.start(site, "us-east", "--pre-deploy", *release, *override)
                self.assertIn(f" differ: {omitted}{rest}{self.ADVICE}.", site.status())

    def test_a_release_that_lacks_the_step_is_not_told_about_stages(self) -> None:
        site, _ = self.regions(m0003_teams="CREATE TABLE teams (id int);")
        self.start(site, "eu-west", "--pre-deploy", "--release", "v3")
        older = site.path("older")
        os.mkdir(older)
        site.write(older, m0001_users=USERS, m0002_email=EMAIL)
        flags = ["--database", site.database, "--dir", older, "--pre-deploy", "--release", "v2"]
        site.start("migrate", *site.common("us-east", 2), *flags, name="us-east")
        site.until("step 0003: only one of the plans has it. Deploy the same migrations in all regions.")

    def test_a_party_with_nothing_in_the_stage_is_not_called_outdated(self) -> None:
        text = "us-east had nothing pending although it has migrations up to 0002, so 0002_email may have another stage there"
        for vote in ([], ["--vote", "--release", "v2"]):
            with self.subTest(vote=vote):
                site, override = self.regions()
                self.start(site, "eu-west", "--pre-deploy", *vote)
                self.assertEqual(syzygy(*site.migrate("us-east", "--pre-deploy", *vote, *override, quorum=2)).code, 0)
                site.until(f"{text}; {self.ADVICE}.")
                self.assertNotIn("older image", site.status())


if __name__ == "__main__":
    unittest.main()
