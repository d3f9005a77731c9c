"""Puts the questions of :mod:`..judging.losses` to the user of ``makemigrations``. The answers become comments in the new migrations."""

from typing import Any, Dict, List, Mapping, Optional, Set, Tuple

from django.db.migrations import AlterField
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.questioner import InteractiveMigrationQuestioner

from ..analysis.stage.config import Key
from ..judging.advice import INSTEAD
from ..judging.checks import applied_in
from ..judging.inference import QUESTION, Inference
from ..judging.lingering_keys import COLLIDING_DEFAULT, LINGERING_RULES
from ..judging.losses import ANSWERS, LATE_KEY, MISSED, SHARED_DEFAULT, Loss, losses

_LATER = "Write the migration, and decide later; syzygylint then asks again"
_KEY_CHOICES = [
    _LATER,
    "If new code works without the key, add the key after the deployment",
    "If old code writes no duplicates, add the key before the deployment, so that new code can rely on the key",
]
_ABOUT_KEYS = (LATE_KEY, *LINGERING_RULES)


class Interview:
    """For one run. `prompts` is the stream for questions, or None if nobody can answer. `replaced` are the leaves that ``--update`` rewrites."""

    def __init__(self, connection: Any, prompts: Any, replaced: Mapping[str, Key]) -> None:
        self._connection, self._prompts, self._replaced = connection, prompts, replaced
        self._comments: List[Tuple[Any, str]] = []  # each with the operation that it is about
        self._late_keys: List[Tuple[Any, str]] = []  # each operation with the rule that the author has accepted
        self._dropped_keys: Set[Tuple[str, str, str]] = set()  # app, model and field; the unique key goes before the deployment

    def questions(self, new: List[Any]) -> List[Tuple[Loss, Any]]:
        """Each with its operation, or None if that is in an existing migration.

        The migrations that the developer's database lacks probably ship with the new ones. But it may be outdated, so both cases count.
        """
        by_key, inference = {(one.app_label, one.name): one for one in new}, self.inference_with(new)
        applied = applied_in(self._connection)
        unapplied = set(inference.graph.nodes) - applied if applied else set()
        found: Dict[Tuple[Key, int, str], Loss] = {}
        for release in (set(by_key), *([unapplied] if unapplied > set(by_key) else [])):
            for one in losses(inference, release):
                is_of_command = one.rule != MISSED and not one.needs_only_steps  # it writes no code, and its steps are yet to be saved
                awaits_stage = one.rule == LATE_KEY and hasattr(by_key.get(one.key), QUESTION)  # which answers this question too
                if is_of_command and not awaits_stage and not by_key.keys().isdisjoint([one.key, *one.causes]):
                    found[one.key, one.operation, one.name or one.rule] = one
        return [(one, by_key[one.key].operations[one.operation] if one.key in by_key else None) for one in found.values()]

    def early_keys(self, questions: List[Tuple[Loss, Any]]) -> List[Any]:
        """Asks about keys that come or go after the deployment. Returns the operations whose keys are to change before it."""
        early = []
        for loss, operation in questions:
            choice = self._choose(*_about_key(loss)) if operation and loss.rule in _ABOUT_KEYS else 1
            if choice == 2:
                self._late_keys.append((operation, loss.rule))
                self._comments.append((operation, loss.comment(ANSWERS[loss.rule][1])))
            elif choice == 3:
                early.append(operation)
                if loss.rule == LATE_KEY:
                    self._comments.append((operation, "syzygy:ignore-file new-unique because old code writes no duplicates"))
                elif loss.rule == COLLIDING_DEFAULT:
                    self._dropped_keys.add((loss.key[0], operation.model_name_lower, operation.name))
        return early

    def note_implied(self, operations: List[Any]) -> None:
        """For the keys that are added before the deployment without a question. Only on MySQL does the linter not see why that is safe."""
        reason = "syzygy:ignore-file new-unique because the key that it replaces already rejects these duplicates"
        if self._connection.vendor == "mysql":
            self._comments += ((operation, reason) for operation in operations)

    def left_open(self, questions: List[Tuple[Loss, Any]]) -> List[Loss]:
        """Asks about the rest. For one that stays open, the file records its release, so that the linter need not be told."""
        left = []
        for loss, operation in questions:
            if loss.rule in (*_ABOUT_KEYS, SHARED_DEFAULT) or operation is None:
                left += [] if (operation, loss.rule) in self._late_keys else [loss]
            elif reason := self._reason_for(loss):
                self._comments.append((operation, loss.comment(reason)))
            else:
                left.append(loss)
                self._comments += [(operation, f"syzygy:ships-with {'.'.join(key)}") for key in loss.causes]
        return left

    def comments_for(self, migration: Any) -> List[str]:
        comments = [text for operation, text in self._comments if operation in migration.operations]
        altered = {(migration.app_label, one.model_name_lower, one.name) for one in migration.operations if isinstance(one, AlterField)}
        if altered & self._dropped_keys:
            comments.append("syzygy:ignore-file drop-unique because old code does not need the key")
        return list(dict.fromkeys(comments))

    def _reason_for(self, loss: Loss) -> Optional[str]:
        choices = [
            _LATER,
            f"If {ANSWERS[loss.rule][1]}, keep this change, and give a reason",
            "To keep the data, quit, and change the release as described above",
        ]
        choice = self._choose(f"{'.'.join(loss.key)} {loss.why}.\n{INSTEAD[loss.rule]}\nMay the release lose this data?", choices)
        if choice == 3:
            raise SystemExit(3)  # as in Django's prompts
        if choice == 1:
            return None
        self._prompts.write("Reason: ", ending="")
        try:
            return " ".join(input().split())
        except EOFError:
            self._prompts.write("")
            return None

    def _choose(self, question: str, choices: List[str]) -> int:
        try:
            return int(InteractiveMigrationQuestioner(prompt_output=self._prompts)._choice_input(question, choices)) if self._prompts else 1
        except EOFError:
            self._prompts.write("")
            self._prompts = None
            return 1

    def inference_with(self, migrations: List[Any]) -> Inference:
        """For the existing migrations and these."""
        new = {(one.app_label, one.name): one for one in migrations}
        loader = MigrationLoader(None, ignore_no_migrations=True)
        for key, migration in new.items():
            loader.graph.add_node(key, migration)
            if key[0] in self._replaced:
                loader.graph.remove_replaced_nodes(key, [self._replaced[key[0]]])
        for key, migration in new.items():
            for parent in map(tuple, migration.dependencies):
                if parent in loader.graph.nodes:  # not a swappable dependency or "__first__", which concern other apps
                    loader.graph.add_dependency(migration, key, parent)
        return Inference(loader, self._connection)


def _about_key(loss: Loss) -> Tuple[str, List[str]]:
    """The question and its choices: decide later, change the key after the deployment, or change it before."""
    if loss.rule == LATE_KEY:
        return f"This change {loss.why}.\nShould the key reject duplicates already while old code runs?", _KEY_CHOICES
    if loss.rule == COLLIDING_DEFAULT:
        early = "If old code needs the key for no upsert and no check of duplicates, drop the key before the deployment"
    else:
        early = "If old code can read a key whose row is gone, drop the key before the deployment"
    choices = [_LATER, f"If {ANSWERS[loss.rule][1]}, keep the key until after the deployment", early]
    return f"This change {loss.why}.\nMay the old key stay in force while new code runs?", choices
