"""The stage of each migration of a project.

A verdict depends only on the migration files and the settings, never on what is pending: stages are part of the plan hash, and the
steps that remain after a takeover must equal those that the parties agreed on.
"""

import enum
import os
from functools import cached_property
from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Set, Tuple, Union

from django.db.migrations.operations.fields import FieldOperation
from django.db.migrations.operations.models import IndexOperation, ModelOperation
from django.db.migrations.state import ProjectState

from ..analysis.migration_sql import flat
from ..analysis.stage.config import OVERRIDE, Config, Key, enabled, is_third_party, parse_stage
from ..analysis.stage.operations import Judge
from ..analysis.stage.verdict import EITHER, UNKNOWN_EFFECT, Kind, Verdict, ambiguous, combine, given, pre
from ..base.program import Failed
from .advice import INSTEAD, LOSES_EDITS
from .data_code import writes_rows
from .run_sql import judge_sql, sql_of

# Attributes that makemigrations writes into a migration's class.
GENERATED = "generated_stage"  # while it equals the stage attribute, the author has not chosen that stage
QUESTION = "stage_question"  # why the migration has no stage

_KEEPING_NAME = {
    "rename-column": "set the field's db_column to the old column name (db_table for a many-to-many field)",
    "rename-table": "set db_table in the model's Meta to the old table name",
}
_EFFECTS_OF_STAGES = (
    " Before the deployment, it misses old code's later inserts, updates and deletes. After the deployment it sees all rows, but new code "
    "must work without it until then."
)
# For these rules, and for a mixture of stages, makemigrations writes migrations that can ship.
_SOLVED_BY_SPLITTING = (
    "add-not-null-column",
    "default-dropped-at-once",
    "drop-not-null-column",
    "dropped-table-blocks-deletes",
    UNKNOWN_EFFECT,
)


class Origin(enum.Enum):
    """Where a migration's stage comes from. Only the author's choice answers a question."""

    AUTHOR = enum.auto()
    MAKEMIGRATIONS = enum.auto()
    INFERENCE = enum.auto()
    THIRD_PARTY_FALLBACK = enum.auto()


class _Judged(NamedTuple):
    """The operations of one migration, apart from its SQL."""

    verdict: Verdict
    unknown: List[str]
    failed: bool


def keeping_names(verdicts: Sequence[Verdict]) -> str:
    """For a rename, the advice that precedes the choice of a stage, because either stage breaks a release. Otherwise empty."""
    advice = list(dict.fromkeys(one.advice for one in verdicts if one.advice))
    ways = [way for rule, way in _KEEPING_NAME.items() if any(one.rule == rule and not one.advice for one in verdicts)]
    if ways:
        advice.append(
            f"To keep both releases working, delete the generated migrations ({LOSES_EDITS}), {', '.join(ways)}, and rerun makemigrations."
        )
    return f"{' '.join(advice)} Otherwise: " if advice else ""


def is_generatable(migration: Any) -> bool:
    """Whether makemigrations can write all its operations."""
    return all(isinstance(one, (FieldOperation, IndexOperation, ModelOperation)) for one in migration.operations)


def regenerating(migration: Any, rule: str) -> str:
    """For a migration as plain Django writes it, the advice that precedes any other. Otherwise empty."""
    is_plain = is_generatable(migration) and not any(hasattr(migration, name) for name in (GENERATED, QUESTION, "steps"))
    if rule not in _SOLVED_BY_SPLITTING or not (is_plain and enabled()) or migration.replaces or is_third_party(migration.app_label):
        return ""
    return (
        f"If the migration is not deployed, write it again: delete it ({LOSES_EDITS}), move away any migrations that depend on it, and run "
        "python manage.py makemigrations, which divides the change into stages. Otherwise: "
    )


def remedy(migration: Any, verdict: Verdict) -> str:
    """What to do about an ambiguous migration."""
    entry = f'"{migration}": "pre_deploy" (or "post_deploy") to {OVERRIDE}'
    effects = _EFFECTS_OF_STAGES if any(writes_rows(one) for _, one in flat(migration.operations)) else ""
    if is_third_party(migration.app_label):
        return f"Add {entry}.{effects}"
    column = f"{INSTEAD[verdict.rule]} Otherwise: " if verdict.rule == "add-not-null-column" else ""  # either stage breaks a release
    return (
        f"{keeping_names([verdict]) or regenerating(migration, verdict.rule)}{column}"
        f'Split the migration so that each part has one stage, set stage = "pre_deploy" (or "post_deploy") in its class, or add {entry}.{effects}'
    )


class Inference:
    """For the graph of one MigrationLoader. Raises ConfigurationError for an invalid setting or ``stage`` attribute."""

    def __init__(self, loader: Any, connection: Any, program: str = "") -> None:
        self.graph, self.connection, self._unmigrated_apps = loader.graph, connection, loader.unmigrated_apps
        self._program = program or os.environ.get("SYZYGY") or "syzygy"
        self.config = Config()

    def declared(self, key: Key) -> Optional[Verdict]:
        """The stage that the migration or the settings prescribe, if any."""
        stage = getattr(self.graph.nodes[key], "stage", None)
        if stage is None:
            return self.config.override(key)
        return given(parse_stage(stage, f"the stage of {'.'.join(key)}"), "declares its stage")

    def verdict(self, key: Key) -> Verdict:
        return self._decide(key)[0]

    def origin(self, key: Key) -> Origin:
        return self._decide(key)[1]

    def _decide(self, key: Key) -> Tuple[Verdict, Origin]:
        declared = self.declared(key)
        if declared:
            migration = self.graph.nodes[key]
            is_generated = getattr(migration, GENERATED, None) is not None and getattr(migration, GENERATED) == getattr(
                migration, "stage", None
            )
            return declared, Origin.MAKEMIGRATIONS if is_generated else Origin.AUTHOR
        if self.lacks_program(key):  # no fallback: the stage must not differ between machines with and without the program
            return ambiguous(f"runs SQL, and the syzygy program is needed to analyse it ({self._of_sql})"), Origin.INFERENCE
        inferred = self._of_operations[key].verdict
        if sql_of(self.graph.nodes[key]):
            inferred = combine([inferred, self.of_sql(key)])
            if inferred.kind is Kind.EITHER:  # new code may need it all the same, as with a view that gains a column
                inferred = pre("runs SQL that is compatible with old code")
        if inferred.kind is Kind.AMBIGUOUS:
            for fallback, origin in (
                (self.config.fallback, Origin.AUTHOR),
                (self.config.third_party_fallback, Origin.THIRD_PARTY_FALLBACK),
            ):
                if verdict := fallback(key):
                    return verdict, origin
            inferred = inferred._replace(why=getattr(self.graph.nodes[key], QUESTION, None) or inferred.why)
        return inferred, Origin.INFERENCE

    def unknown_effect(self, key: Key) -> str:
        """Why the migration may do anything, such as rewrite rows; continues "it ...". Empty if all its effects are known."""
        of_sql = self.of_sql(key)
        return next(iter(self._of_operations[key].unknown), of_sql.why if of_sql.kind is Kind.AMBIGUOUS else "")

    def is_guess(self, key: Key) -> bool:
        """Whether its effect is unknown, and its stage is only the default of the third-party fallback."""
        return self.origin(key) is Origin.THIRD_PARTY_FALLBACK and not self.config.sets_third_party and bool(self.unknown_effect(key))

    def has_failed(self, key: Key) -> bool:
        """Whether judging one of its operations raised an exception."""
        return self._of_operations[key].failed

    def of_sql(self, key: Key) -> Verdict:
        """Of the migration's RunSQL alone."""
        has_sql = bool(sql_of(self.graph.nodes[key]))
        return self._of_sql[key] if has_sql and isinstance(self._of_sql, dict) else EITHER

    def lacks_program(self, key: Key) -> bool:
        return not self.declared(key) and bool(sql_of(self.graph.nodes[key])) and isinstance(self._of_sql, Failed)

    def empty_state(self) -> ProjectState:
        return ProjectState(real_apps=self._unmigrated_apps)

    @cached_property
    def ordered(self) -> List[Any]:
        """Every migration, after its dependencies."""
        graph = self.graph
        keys = dict.fromkeys(key for leaf in graph.leaf_nodes() for key in graph.forwards_plan(leaf))
        return [graph.nodes[key] for key in keys]

    @cached_property
    def _of_sql(self) -> Union[Dict[Key, Verdict], Failed]:
        try:
            return judge_sql(self.ordered, self.connection.vendor, self._program)
        except Failed as error:
            return error

    @cached_property
    def _of_operations(self) -> Dict[Key, _Judged]:
        state = self.empty_state()
        judged: Dict[Key, _Judged] = {}
        initial_models: Dict[str, Set[Tuple[str, str]]] = {}  # an app with circular dependencies has several initial migrations
        for migration in self.ordered:
            app = migration.app_label
            judge = Judge(state, self.connection, initial_models.pop(app, ()) if migration.initial else ())
            verdict = combine([judge.apply(app, operation) for operation in migration.operations])
            judged[app, migration.name] = _Judged(verdict, judge.unknown, judge.failed)
            initial_models[app] = judge.new_models if migration.initial else set()
        return judged
