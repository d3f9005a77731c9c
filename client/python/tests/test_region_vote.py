"""The Django client decides its votes as the C++ client does: both run vote_vectors.txt."""

import json
import re
import unittest
from pathlib import Path
from typing import List

from syzygy_client.daemon.http_client import Message
from syzygy_client.daemon.region_vote import may_be_unseen_rollback, ready_migrations, rollout_of


def decide(view: Message, verb: str, words: List[str]) -> str:
    if verb == "votes":
        obstacle = rollout_of(view, "eu", words[0], deployed="deployed" in words).obstacle
        return f"no: {obstacle}" if obstacle else "yes"
    if verb == "rollback":
        return "yes" if may_be_unseen_rollback(view, "eu", words[0]) else "no"
    assert verb == "ready", verb
    files = {id: checksum or "a" for id, _, checksum in (word.partition("=") for word in words)}
    ready = ready_migrations(view, "eu", files, ["eu", "us", "ap"])
    return " ".join([*ready.steps, "with", *ready.quorum["roster"]]) if ready else "nothing"


class VoteVectors(unittest.TestCase):
    def test_each_decision(self) -> None:
        text = re.sub(r"\n +", " ", Path(__file__).with_name("vote_vectors.txt").read_text())
        view: Message = {}
        decisions = 0
        for line in text.splitlines():
            if line.startswith("target "):
                view = json.loads(line.partition(" ")[2])
            elif line and not line.startswith("#"):
                question, _, expected = line.partition(" -> ")
                verb, *words = question.split()
                decisions += 1
                with self.subTest(line):
                    if expected.startswith("no: "):
                        self.assertIn(expected.partition(" ")[2], decide(view, verb, words))
                    else:
                        self.assertEqual(decide(view, verb, words), expected)
        self.assertGreater(decisions, 0)
