"""The lists of shipped and applied migrations."""

import unittest

from syzygy_client.daemon.manifest import STEPS_MAX, MigrationFile, applied_of, manifest_of
from syzygy_client.daemon.plan import POST_DEPLOY, PRE_DEPLOY, UNKNOWN, step_key
from syzygy_client.daemon.round_state import Applied, Snapshot

A, B = MigrationFile("shop.0001_a", "a" * 64), MigrationFile("shop.0002_b", "b" * 64)
SQUASH = MigrationFile("shop.0001_squashed", "c" * 64, (A.id, B.id))


def column(listing, name):
    return {step["id"]: step.get(name) for step in listing["steps"]}


class ManifestTest(unittest.TestCase):
    def test_it_has_short_checksums_known_stages_and_no_floor(self):
        steps = [{"id": A.id, "checksum": "a" * 16}, {"id": B.id, "checksum": "b" * 16, "stage": "STAGE_POST_DEPLOY"}]
        self.assertEqual(manifest_of([B, A], {A.id: UNKNOWN, B.id: POST_DEPLOY}), {"steps": steps})

    def test_a_replaced_migration_without_a_file_matches_any_checksum(self):
        self.assertEqual(column(manifest_of([B, SQUASH], {}), "checksum"), {A.id: None, B.id: "b" * 16, SQUASH.id: "c" * 16})

    def test_a_faked_migration_matches_any_checksum(self):
        self.assertEqual(column(manifest_of([A, B], {}, {B.id}), "checksum"), {A.id: "a" * 16, B.id: None})

    def test_the_parts_of_a_pending_squash_have_its_stage(self):
        outer = MigrationFile("shop.0001_outer", "d" * 64, (SQUASH.id, "shop.0001_outer"))
        stages = column(manifest_of([SQUASH, outer], {outer.id: POST_DEPLOY}), "stage")
        self.assertEqual(stages, dict.fromkeys((A.id, B.id, SQUASH.id, outer.id), "STAGE_POST_DEPLOY"))

    def test_a_partly_applied_squash_has_the_stage_of_its_pending_parts(self):
        for pending, stage in (({B.id: POST_DEPLOY}, "STAGE_POST_DEPLOY"), ({A.id: PRE_DEPLOY, B.id: POST_DEPLOY}, None), ({}, None)):
            self.assertEqual(column(manifest_of([A, B, SQUASH], pending), "stage")[SQUASH.id], stage)

    def test_lists_above_the_limit_are_left_out(self):
        files = [MigrationFile(f"shop.{number}", "a" * 64) for number in range(STEPS_MAX)]
        self.assertEqual(len(manifest_of(files, {})["steps"]), STEPS_MAX)
        self.assertIsNone(manifest_of([*files, A], {}))
        self.assertIsNone(applied_of({file.id: "" for file in (*files, A)}))

    def test_a_name_that_the_daemon_would_refuse_is_skipped(self):
        self.assertEqual(list(column(manifest_of([A, MigrationFile("shop." + "é" * 100, "b" * 64)], {}), "id")), [A.id])


class AppliedTest(unittest.TestCase):
    def test_stages_come_from_the_ledger_and_checksums_are_empty(self):
        ledger = {"shop.0002_b": POST_DEPLOY, "shop.0003_c": UNKNOWN, "shop.0004_reverted_elsewhere": POST_DEPLOY}
        recorded = ("shop.0001_a", "shop.0002_b", "shop.0003_c")
        rows = {step_key(step): Applied("a" * 64, "r", stage) for step, stage in ledger.items()}
        self.assertEqual(
            Snapshot(stands=recorded.__contains__, recorded=recorded, applied=rows).to_json()["applied"]["steps"],
            [
                {"id": "shop.0001_a", "stage": "STAGE_PRE_DEPLOY"},
                {"id": "shop.0002_b", "stage": "STAGE_POST_DEPLOY"},
                {"id": "shop.0003_c"},
            ],
        )

    def test_an_empty_history_is_listed(self):
        self.assertEqual(Snapshot().to_json([A.id])["applied"], {"steps": []})


if __name__ == "__main__":
    unittest.main()
