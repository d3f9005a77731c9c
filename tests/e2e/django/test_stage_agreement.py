"""Regions with the same files and settings never disagree about a stage, whatever was applied when each of them planned.

SYZYGY_SEED is the seed of the first random graph.
"""

import os
import random
import unittest

from .in_process import loader_of

# isort: split
from django.db import connection, migrations

from syzygy_client.applying.pre_deploy import pending_stages

from .rounds import RoundsCase
from .shop import INITIAL, SETTINGS

SEED = int(os.environ.get("SYZYGY_SEED", "1"))
PRE, POST, EITHER = "pre_deploy", "post_deploy", None


def random_releases(rng, count):
    """Each release is a list of (name, stage, parents). It ends in one leaf, and no pre-deploy migration follows one that may wait."""
    names, waiting, leaves, releases = ["0001"], set(), {"0001"}, []
    for _ in range(count):
        releases.append([])
        stages = rng.sample([POST, EITHER, *rng.choices([PRE, POST, EITHER], k=3)], 5)
        while stages or len(leaves) > 1:
            if stages:
                stage = stages.pop()
                candidates = [name for name in names if stage != PRE or name not in waiting]
                parents = sorted(set(rng.choices(candidates[-3:], k=2)))
            else:
                stage, parents = EITHER, sorted(leaves)
            names.append(f"{len(names) + 1:04}")
            leaves = leaves.difference(parents) | {names[-1]}
            if stage == POST or waiting.intersection(parents):
                waiting.add(names[-1])
            releases[-1].append((names[-1], stage, parents))
    return releases


class ManifestTest(unittest.TestCase):
    def test_a_migration_has_one_stage_in_every_state_of_the_database(self):
        for seed in range(SEED, SEED + 100):
            rng, loader, seen = random.Random(seed), loader_of([]), {}
            graph, loader.applied_migrations = loader.graph, set()
            for name, stage, parents in sum(random_releases(rng, 2), []):
                migration = migrations.Migration(name, "shop")
                migration.stage = stage
                graph.add_node(("shop", name), migration)
                for parent in parents:
                    graph.add_dependency(migration, ("shop", name), ("shop", parent))
            while pending := sorted(set(graph.nodes) - loader.applied_migrations):
                stages = pending_stages(connection, loader)
                for step, stage in stages.items():
                    self.assertEqual(seen.setdefault(step, stage), stage, f"{step} with SYZYGY_SEED={seed}")
                self.assertLessEqual({".".join(key) for key in pending if getattr(graph.nodes[key], "stage", None)}, set(stages))
                ready = [key for key in pending if loader.applied_migrations.issuperset(graph.node_map[key].parents)]
                loader.applied_migrations.add(rng.choice(ready))


class PipelineTest(RoundsCase):
    def deploy(self, releases, commands):
        """`commands` has (region, number of the release, arguments). All must succeed, and leave nothing pending."""
        images = [self.shop({"0001": INITIAL})]
        images += [self.shop({"0001": INITIAL}, database=images[0].database, target=images[0].target) for _ in releases]
        for number, image in enumerate(images):
            image.apps = "syzygy_client"
            image.write("settings.py", SETTINGS + 'SYZYGY_STAGES = True\nSYZYGY = {"regions": ["eu", "us"]}\n')
            for name, stage, parents in sum(releases[:number], []):
                image.step(name, "", more=f"stage, dependencies = {stage!r}, {[('shop', one) for one in parents]}")
        for region, number, *arguments in [("eu", 0, "--pre-deploy"), *commands]:
            self.ended(images[number], [images[number].migrate(region, *arguments, quorum=0, SYZYGY_RELEASE=f"v{number}")])
        self.assertCountEqual(images[0].recorded(), ["0001", *(name for name, _, _ in sum(releases, []))], images[-1].said())

    def test_the_earlier_release_finishes_between_two_commands_of_the_next(self):
        releases = [[("0002", POST, ["0001"])], [("0003", PRE, ["0001"]), ("0004", EITHER, ["0002", "0003"])]]
        eu, us = (pipeline(region, 2) for region in ("eu", "us"))
        self.deploy(releases, [*eu[:3], *us[:2], eu[3], *us[2:]])

    def test_random_graphs_in_random_order(self):
        for seed in range(SEED, SEED + 3):
            with self.subTest(f"SYZYGY_SEED={seed}"):
                rng = random.Random(seed)
                releases, left = random_releases(rng, 2), {region: pipeline(region, 2) for region in ("eu", "us")}
                commands = [left[region].pop(0) for region in rng.sample(["eu", "us"] * 4, 8)]
                self.deploy(releases, commands)


def pipeline(region, releases):
    return [(region, number + 1, flag) for number in range(releases) for flag in ("--pre-deploy", "--deployed")]


if __name__ == "__main__":
    unittest.main()
