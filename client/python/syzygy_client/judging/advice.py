"""Advice in terms of Django operations for the rules of `syzygy lint`, and the rules that exist only for Django."""

import re
from typing import Any, Dict, NamedTuple, Optional, Tuple

from ..analysis.loop_form import FORM

_CONCURRENTLY = "In a separate migration with atomic = False, use django.contrib.postgres.operations."
_NOT_NULL = (
    "Add the field with null=True and deploy code that fills it. Backfill old rows in batches (ForEachRow, atomic = False). Then run "
    "AlterField to null=False, after the deployment."
)
_NEW_COLUMN = "Give the field db_default=… (Django 5.0 or later): inserts by old code then get that value. Or use null=True, especially if it is unique."
_CONSTRAINT = (
    "AddConstraintNotValid from django.contrib.postgres.operations, after the deployment, and ValidateConstraint in a separate migration. "
    "For a field's own CHECK, as in PositiveIntegerField, use RunSQL with the operation as its state_operations: add the CHECK as NOT VALID, and "
    "VALIDATE CONSTRAINT in a separate migration."
)
_FOREIGN_KEY = (
    "Add the field with db_constraint=False. To have the database enforce it, use RunSQL with ADD CONSTRAINT … FOREIGN KEY … NOT VALID, and VALIDATE "
    "CONSTRAINT in a separate migration."
)
_AFTER = "Run it after deploying a release that no longer uses it: set stage = Stage.POST_DEPLOY, which needs SYZYGY_STAGES = True or django-syzygy."
_RETYPE = "Add a new field, write to both, backfill old rows in batches (ForEachRow, atomic = False), switch reads to the new field, then remove the old one."
_ERASE_OR_KEEP = (
    "To erase the values, set no_copy = True in the migration's class; nothing that it destroys can then be restored. To keep them for a "
    "rollback, add: # syzygy:ignore-file {} because REASON"
)
LOSES_EDITS = "any manual edits would be lost, so keep a copy"  # for advice that deletes a migration
_EARLIER = "and run makemigrations. Then make the removal again; both ship in one release."
_UNENFORCE = (
    f"To drop the key before the deployment, delete this migration ({LOSES_EDITS}), restore the field with db_constraint=False, {_EARLIER}"
)
BATCHES = "In a migration with atomic = False, use ForEachRow from syzygy_client.operations, or RunPython with a loop that calls update() for a few thousand rows at a time. Keep the stage; each batch commits separately."
LOCK_OTHER_ROWS = "ForEachRow locks only the row that it passes. Read any other row with select_for_update(), or let the database compute its new values, with update() and F()."
_LOCK_ROWS = """\
1. If SQL can compute a new field from its row, one release is enough on PostgreSQL: put AddField, a RunSQL with the UPDATE, and any \
RemoveField into one migration, and run manage.py syzygysplit for it. Triggers then also cover old code's writes.
2. Otherwise, use ForEachRow("Model", change) from syzygy_client.operations, once for each model, in a migration with atomic = False and no \
other kind of operation. It locks short batches, and calls change(apps, row), which saves the row.
3. For a small table, read the rows with select_for_update() in an atomic migration. Their writers then wait until it ends."""

INSTEAD: Dict[str, str] = {
    "create-index": f"{_CONCURRENTLY}AddIndexConcurrently. For a field's db_index=True: Meta.indexes instead.",
    "drop-index": f"{_CONCURRENTLY}RemoveIndexConcurrently.",
    "work-under-lock": "Move the slow work to a second migration, so that the lock is released when the first one commits.",
    "add-not-null-column": _NEW_COLUMN,
    "default-dropped-at-once": _NEW_COLUMN,
    "drop-default": "Keep db_default=… until no old code runs.",
    "set-not-null": _NOT_NULL,
    "set-not-null-scan": "RunSQL with ADD CONSTRAINT … CHECK (column IS NOT NULL) NOT VALID, VALIDATE CONSTRAINT in a separate migration; then RunSQL with SET NOT NULL, which does not scan the table, and the AlterField as its state_operations.",
    "drop-column": f"{_AFTER} Before it, AlterField to null=True, or a db_default=…, lets new code leave the column out.",
    "drop-not-null-column": "Before the deployment AlterField to null=True, or give it a db_default=…, so that new code can leave the column out; RemoveField after it.",
    "drop-table": _AFTER,
    "drop-unique": _AFTER,
    "dropped-data": "If the data may be needed again, take a backup first. On PostgreSQL, migrate keeps a copy for SYZYGY_KEEP_DROPPED.",
    "dropped-secret": _ERASE_OR_KEEP.format("dropped-secret"),
    "overwritten-secret": _ERASE_OR_KEEP.format("overwritten-secret"),
    "dropped-table-blocks-deletes": f"{_UNENFORCE} Old code can then read a key whose row is gone.",
    "dropped-column-blocks-deletes": f"{_UNENFORCE} Old code can then read a key whose row is gone.",
    "late-cascade": (
        f"To drop the key before the deployment, delete this migration ({LOSES_EDITS}), restore the field with on_delete=DO_NOTHING and db_constraint=False, "
        f'{_EARLIER} Set stage = "pre_deploy" in the first migration. Old code\'s deletes then leave those rows behind.'
    ),
    "dropped-column-default": (
        f"To drop the key before the deployment, delete this migration ({LOSES_EDITS}), restore the field without its unique key, {_EARLIER} "
        'Set stage = "pre_deploy" in the migration that drops the key. Old code\'s upserts on that key then fail.'
    ),
    "late-key-action": 'If old code satisfies the key, set stage = "pre_deploy". Otherwise ship the key one release before the code that relies on it.',
    "late-addition": "Move the operation to a pre-deploy migration.",
    "replaced-column": "To keep the values, use RenameField or AlterField instead of RemoveField and AddField.",
    "generated-column": "Add an ordinary field with null=True, set it in the code, and backfill old rows in batches (ForEachRow, atomic = False).",
    "rename-column": 'Keep the column: RenameField together with db_column="old name" (in SeparateDatabaseAndState, or one AlterField). Nothing changes in the database.',
    "rename-table": 'Keep the table: db_table = "old name" in the Meta of the renamed model. No table changes, unless the model has a many-to-many relation without a through model.',
    "rename-content-type": (
        "No stage avoids this. Keep the model's name and app, or stop the old release and run migrate without --pre-deploy. After a "
        "state-only change, also update its ContentType row."
    ),
    "stale-copy": (
        "Ship a release that writes both fields and copies post-deploy, and remove the old field in a later one. Or, on PostgreSQL, add, "
        "UPDATE and remove in one migration, and run syzygysplit with --reverse."
    ),
    "copy-loses-writes": "Ship the copy in an earlier release whose code writes both fields, and finish that release's post-deploy stage first.",
    "unexplained-drop": (
        "For a rename, change only the name, so that makemigrations detects it. To move the values, write both places and copy "
        "post-deploy, and remove the source in a later release."
    ),
    "late-unique": f"If new code needs the key, ship the key one release earlier, or generate the migration again ({LOSES_EDITS}) and choose pre-deploy at the prompt.",
    "new-unique": "Run it after the deployment, when all code satisfies it. To build the index earlier, use RunSQL with CREATE UNIQUE INDEX CONCURRENTLY, atomic = False.",
    "unique-scan": (
        "atomic = False, RunSQL with CREATE UNIQUE INDEX CONCURRENTLY and ALTER TABLE … ADD CONSTRAINT … UNIQUE USING INDEX, and AlterField or AddConstraint as its "
        "state_operations."
    ),
    "new-check": _CONSTRAINT,
    "check-scan": _CONSTRAINT,
    "validate-at-once": _CONSTRAINT,
    "new-foreign-key": _FOREIGN_KEY,
    "foreign-key-scan": _FOREIGN_KEY,
    "change-type": _RETYPE,
    "narrow-type": _RETYPE,
    "rewrite-type": _RETYPE,
    "volatile-default": "Add the field with null=True, fill the rows in batches (ForEachRow, atomic = False), then AlterField.",
    "update-everything": BATCHES,
    "stale-fill": "Fill the column in a post-deploy migration, when no old code writes to the table. That also overwrites what new code has written, including its NULLs.",
    "late-update": "Add a WHERE that matches only the rows of old code, or run the UPDATE before the deployment.",
    "not-in-transaction": "Set atomic = False in the migration.",
    "transaction-control": "Set atomic = False in the migration, or remove BEGIN and COMMIT from its SQL.",
    "stage-ambiguous": "Split the migration, set stage = Stage.PRE_DEPLOY or Stage.POST_DEPLOY in it, or use MIGRATION_STAGES_OVERRIDE.",
    "identifier-too-long": "Give it a shorter name: name=… of the index or constraint, db_column, db_table.",
}

# The rules that online steps satisfy.
WITH_STEPS = (
    "check-scan", "create-index", "drop-index", "foreign-key-scan", "rewrite-type", "set-not-null-scan", "unique-scan", "volatile-default",
)  # fmt: skip


class Rule(NamedTuple):
    group: str
    severity: str
    why: str
    safe: str


OWN: Dict[str, Rule] = {
    "imported-model": Rule(
        "cannot work", "error",
        "The imported model has its current fields, so on an older database it queries columns that do not exist yet.",
        'apps.get_model("app", "Model")',
    ),
    "python-under-lock": Rule(
        "blocks", "error",
        "The lock is held until the transaction ends: even a SELECT on that table is blocked while the Python code runs.",
        "Move the RunPython to a separate migration.",
    ),
    "unlocked-save": Rule(
        "loses data", "error",
        "If the application changes a row after the migration has read it, the migration stores outdated values. save() writes every field.",
        _LOCK_ROWS,
    ),
    "for-each-row": Rule("cannot work", "error", "Each batch must commit separately, so migrate refuses the migration.", FORM),
    "state-only-removal": Rule(
        "breaks new code", "error",
        "New code omits the column, so every INSERT fails until the column is dropped.",
        "First AlterField to null=True, or give the field a db_default=…, before the deployment.",
    ),
    "sql-in-python": Rule(
        "cannot work", "warning",
        "SQL that a RunPython executes is not checked. It may break running code, block queries or lose data.",
        "Move the statement to a RunSQL operation.",
    ),
    "backfill-marker": Rule("cannot work", "error", "Without steps it would run as one statement, so migrate refuses the migration.", f"{BATCHES} For a small table, remove the comment."),
    "stale-steps": Rule("cannot work", "error", "migrate refuses a migration whose online steps do not match it.", "Write them again."),
    "model-variable": Rule("quality", "note", "Readers search for the model's name.", "Name the variable after the model."),
    "python-arguments": Rule("quality", "note", "Django passes them by position, but readers expect the usual names.", "def forwards(apps, schema_editor):"),
    "no-way-back": Rule("loses data", "warning", "The migration cannot be reverted.", "reverse_code=RunPython.noop, or reverse_sql=RunSQL.noop, states that nothing needs undoing."),
    "stage": Rule("breaks old code", "warning", "The stage is inferred from the operations, and their SQL suggests the other one.", "stage = Stage.PRE_DEPLOY or Stage.POST_DEPLOY in the migration decides it."),
    "stage-ambiguous": Rule("cannot work", "error", "migrate --pre-deploy must know whether to run the migration before or after the deployment.", ""),
    "stage-order": Rule("cannot work", "error", "migrate --pre-deploy refuses such a release.", ""),
    "leaves-tenant": Rule("cannot work", "error", "The SQL runs once in each tenant's schema, so migrate refuses the migration.", ""),
    "sql-unknown": Rule("cannot work", "note", "The operation's effect on the database cannot be checked.", "Review the operation manually."),
    "bad-ignore": Rule("cannot work", "error", "A suppression without a reason has no effect.", "# syzygy:ignore RULE because …"),
    "unused-ignore": Rule("cannot work", "note", "It could hide a future finding on this line.", "Remove the comment, or move it to the operation it is for."),
}  # fmt: skip

LOSSES: Dict[str, Rule] = {
    "rename-content-type": Rule("loses data", "error", "Each release finds a content type by its own name for the model, and creates one if that fails.", ""),
    "stale-copy": Rule("loses data", "error", "Old code keeps writing to the source until the deployment is over.", ""),
    "copy-loses-writes": Rule("loses data", "error", "New code runs before a post-deploy copy does.", ""),
    "unexplained-drop": Rule("loses data", "error", "A drop passes only if nothing may copy its values or take their place.", ""),
    "missed-writes": Rule("loses data", "error", "Old code keeps writing until the deployment is over, and nothing passes those writes on. Neither a stage nor a second run answers this.", ""),
    "shared-default": Rule("cannot work", "error", "Django computes a default once, and stores that value in all rows.", ""),
    "late-unique": Rule("breaks new code", "error", "bulk_create() with update_conflicts or ignore_conflicts needs the key.", ""),
    "dropped-column-blocks-deletes": Rule("breaks new code", "error", "A foreign key stays in force until its column is dropped.", ""),
    "dropped-table-blocks-deletes": Rule("breaks new code", "error", "A foreign key stays in force until its table is dropped.", ""),
    "late-cascade": Rule("loses data", "error", "The database applies DB_CASCADE until the column is dropped.", ""),
    "dropped-column-default": Rule("breaks new code", "error", "A unique key stays in force until its column is dropped.", ""),
}  # fmt: skip

MIGRATION_LINTER: Dict[str, Tuple[str, ...]] = {  # what django-migration-linter calls them
    "ADD_UNIQUE": ("new-unique", "unique-scan"),
    "ALTER_COLUMN": ("change-type", "narrow-type", "rewrite-type"),
    "CREATE_INDEX": ("create-index",),
    "CREATE_INDEX_EXCLUSIVE": ("work-under-lock",),
    "DROP_COLUMN": ("drop-column", "drop-not-null-column"),
    "DROP_INDEX": ("drop-index",),
    "DROP_TABLE": ("drop-table",),
    "NOT_NULL": ("add-not-null-column", "default-dropped-at-once", "set-not-null", "set-not-null-scan"),
    "REINDEX": ("reindex",),
    "RENAME_COLUMN": ("rename-column",),
    "RENAME_TABLE": ("rename-table",),
    "RUNPYTHON_ARGS_NAMING_CONVENTION": ("python-arguments",),
    "RUNPYTHON_MODEL_IMPORT": ("imported-model",),
    "RUNPYTHON_MODEL_VARIABLE_NAME": ("model-variable",),
    "RUNPYTHON_REVERSIBLE": ("no-way-back",),
    "RUNSQL_REVERSIBLE": ("no-way-back",),
}


_OF_NEW_CODE = ("drop-not-null-column", "late-addition", "late-check-drop", "late-key-action", "late-type-change", "loosen-constraint")
_WARNINGS = ("drop-default", "drop-unique", "late-check-drop", "late-type-change", "loosen-constraint")


def rule_of_operation(name: str) -> Rule:
    """For a finding that was made without the program, which otherwise describes its rules."""
    code = "new" if name in _OF_NEW_CODE else "old"
    why = f"The {code} release may fail while both run."
    return Rule(f"breaks {code} code", "warning" if name in _WARNINGS else "error", why, "Move the operation to the other stage.")


def for_django(advice: str) -> str:
    """The program's advice for a rule that INSTEAD lacks, without the markers and commands that work only for SQL files."""
    if "syzygy:backfill" in advice:
        return BATCHES
    advice = re.sub(r"-- syzygy:stage (\w+)", r'-- stage = "\1"', advice).replace("-- syzygy:no-transaction", "-- atomic = False")
    return re.sub(r"(?m) *--[^\n]*syzygy split[^\n]*", "", advice).strip("\n")


def rules_of(name: str) -> Tuple[str, ...]:
    return MIGRATION_LINTER.get(name, (name,))


def as_doubt(finding: Dict[str, Any]) -> Optional[Dict[str, Any]]:
    """A finding of backfill-obstacle as a warning; None for a missing key, because Django's batches go by pages.

    `syzygy migrate` refuses batches that depend on each other, but Django's runs them, and they may be right.
    """
    obstacle = finding.get("obstacle", {})  # an earlier program gives no cause
    if obstacle.get("cause") == "key":
        return None
    doubt = {**finding, "severity": "warning"}
    if obstacle.get("cause") == "dependency":
        doubt["message"] = f"may give another result in batches: {obstacle['reason']}"
        doubt["why"] = "Each batch computes its values again, and sees what the earlier batches and their triggers have changed."
    return doubt
