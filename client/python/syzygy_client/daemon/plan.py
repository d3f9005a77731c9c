"""The steps that one command would apply, and their hash. Both must match src/shared/base/plan.h byte for byte."""

import hashlib
import re
from dataclasses import dataclass, field, replace
from typing import Iterable, Optional, Tuple

from .http_client import Message

UP, DOWN = "up", "down"
# A step is PRE_DEPLOY, POST_DEPLOY or UNKNOWN. A plan is PRE_DEPLOY, POST_DEPLOY or ALL.
PRE_DEPLOY, POST_DEPLOY, UNKNOWN, ALL = "pre_deploy", "post_deploy", "unknown", "all"

_DIRECTIONS = {UP: 0, DOWN: 1}
_STEP_STAGES = {PRE_DEPLOY: 0, POST_DEPLOY: 1, UNKNOWN: 2}
_PLAN_STAGES = {PRE_DEPLOY: 0, POST_DEPLOY: 1, ALL: 2}
_LEADING_ZEROS = re.compile(r"(?<![0-9])0+(?=[0-9])")


@dataclass(frozen=True)
class Step:
    """One migration in one direction. `content` is the SHA-256 of its text without BOM and CR."""

    id: str
    content: str
    direction: str = UP
    stage: str = PRE_DEPLOY
    atomic: bool = True

    def to_json(self) -> Message:
        return {
            "id": self.id,
            "direction": f"DIRECTION_{self.direction.upper()}",
            "stage": f"STAGE_{self.stage.upper()}",
            "content": self.content,
            "atomic": self.atomic,
        }

    @classmethod
    def from_json(cls, message: Message) -> "Step":
        direction = DOWN if message.get("direction") == "DIRECTION_DOWN" else UP
        stage = str(message.get("stage", "")).replace("STAGE_", "", 1).lower()
        return cls(str(message.get("id", "")), str(message.get("content", "")), direction, stage, message.get("atomic", False) is True)


@dataclass(frozen=True)
class Plan:
    """The ordered pending steps of a stage. `opaque` and `retry` are those of wrapped tools (``syzygy exec``)."""

    steps: Tuple[Step, ...] = field(default_factory=tuple)
    stage: str = ALL
    opaque: bool = False
    retry: bool = False

    def to_json(self) -> Message:
        return {"stage": f"STAGE_{self.stage.upper()}", "steps": [step.to_json() for step in self.steps]}

    @classmethod
    def from_json(cls, message: Message) -> "Plan":
        steps = tuple(Step.from_json(step) for step in message.get("steps", []))
        stage = {"STAGE_PRE_DEPLOY": PRE_DEPLOY, "STAGE_POST_DEPLOY": POST_DEPLOY}.get(str(message.get("stage")), ALL)
        return cls(steps, stage, message.get("opaque", False) is True, message.get("retryWhenApplierLost", False) is True)

    def with_stages(self, stages: Iterable[str]) -> "Plan":
        """The same steps with these stages, in order."""
        steps = (replace(step, stage=stage) for step, stage in zip(self.steps, stages))
        return replace(self, steps=tuple(steps))

    def extends(self, prefix: "Plan") -> bool:
        """Whether this plan starts with the steps of `prefix` and has more."""
        return len(self.steps) > len(prefix.steps) and self.steps[: len(prefix.steps)] == prefix.steps

    def within(self, other: "Plan") -> "Optional[Plan]":
        """The steps whose IDs are also in `other`; None if there are none."""
        ids = {step.id for step in other.steps}
        steps = tuple(step for step in self.steps if step.id in ids)
        return replace(self, steps=steps) if steps else None


def plan_hash(target: str, plan: Plan) -> str:
    """As the daemon computes it (golden vectors: tests/base/plan_vectors.py)."""
    out = bytearray()

    def number(value: int) -> None:
        while value >= 0x80:
            out.append(value & 0x7F | 0x80)
            value >>= 7
        out.append(value)

    def text(value: str) -> None:
        data = value.encode()
        number(len(data))
        out.extend(data)

    text("syzygy.plan")
    number(1)
    text(target)
    for value in (_PLAN_STAGES[plan.stage], int(plan.opaque), int(plan.retry), len(plan.steps)):
        number(value)
    for step in plan.steps:
        text(step.id)
        number(_DIRECTIONS[step.direction])
        number(_STEP_STAGES[step.stage])
        text(step.content)
        number(int(step.atomic))
    return hashlib.sha256(out).hexdigest()


def content_of(text: bytes) -> str:
    """A checksum that an editor's BOM and line ends do not change."""
    if text.startswith(b"\xef\xbb\xbf"):
        text = text[3:]
    return hashlib.sha256(text.replace(b"\r", b"")).hexdigest()


def step_key(step_id: str) -> str:
    """Two ids are one step exactly if their keys are equal: numbers count without leading zeros (ledger.cpp)."""
    return _LEADING_ZEROS.sub("", step_id)
