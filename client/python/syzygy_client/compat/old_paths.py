"""An import hook for the modules that have moved since 0.6.0. Python asks it only about modules that it has not found."""

import sys
import warnings
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import spec_from_loader
from types import ModuleType
from typing import Any, Optional

_PREFIX = "syzygy_client."

# These packages had no names of their own. Each is now empty, so that a module in it cannot be loaded a second time under its old path.
_DISSOLVED = ("changed", "dropped", "lint", "observed", "rows", "take_back")

# The names that an old module had and its successor lacks. The module `retired` defines them.
_RETIRED = {
    "heartbeat": "Heartbeat",
    "lock_wait": "BRIEF_SHARE",
    "stages.constraints": "allowing_both is_tighter",
    "stages.order": "misordered",
    "stages.temporary_defaults": "MISSED_ROWS",
    "step_guard": "BEATS_PER_LEASE",
    "table_locks": "upgraded_tables",
}

_MOVED = {
    "activity": "database.activity",
    "backfills": "judging.marked_backfills",
    "barrier": "daemon.barrier",
    "casts": "database.casts",
    "chain": "base.other_commands",
    "changed.forecast": "database.changed.forecast",
    "changed.gaps": "database.changed.gaps",
    "changed.keeper": "applying.observed.changed_keeper",
    "changed.log": "database.changed.log",
    "changed.triggers": "database.changed.triggers",
    "changed.watch": "database.changed.watch",
    "coded": "daemon.coded_message",
    "compare": "daemon.round_state",
    "database_defaults": "database.column_defaults",
    "databases": "database.backends",
    "deployment": "daemon.deployment_end",
    "dropped.config": "database.dropped.config",
    "dropped.forecast": "database.dropped.forecast",
    "dropped.keeper": "applying.dropped_keeper",
    "dropped.moves": "database.dropped.moves",
    "dropped.problems": "database.dropped.problems",
    "dropped.reader": "analysis.sql.drops",
    "dropped.step": "database.dropped.step",
    "dropped.store": "database.dropped.store",
    "executor": "applying.executor",
    "fence": "database.fence",
    "first_deployment": "database.first_deployment",
    "forecast": "analysis.forecast",
    "functions": "analysis.python.functions",
    "heartbeat": "database.heartbeat",
    "interrupts": "base.interrupts",
    "kept": "applying.old_code.keeping",
    "kept_actions": "applying.old_code.delete_actions",
    "kept_defaults": "applying.old_code.defaults",
    "kept_removals": "applying.old_code.removed_columns",
    "large_tables": "applying.large_tables",
    "ledger": "database.ledger",
    "lint.advice": "judging.advice",
    "lint.locks": "authoring.lint.locks",
    "lint.options": "authoring.lint.options",
    "lint.program": "base.program",
    "lint.project": "authoring.lint.project",
    "lint.report": "authoring.lint.report",
    "lint.selection": "authoring.lint.selection",
    "lint.source": "analysis.migration_source",
    "lint.sql": "analysis.migration_sql",
    "lint.state_only": "authoring.lint.state_only",
    "lock_wait": "database.lock_wait",
    "management.migrating": "applying.migrating",
    "management.round": "applying.round",
    "manifest": "daemon.manifest",
    "mysql": "database.mysql",
    "observed.aliases": "applying.observed.aliases",
    "observed.counter": "applying.observed.counter",
    "observed.locks": "applying.observed.locks",
    "observed.observer": "applying.observed.observer",
    "observed.rehearsal": "applying.observed.rehearsal",
    "observed.report": "applying.observed.report",
    "observed.storage": "applying.observed.storage",
    "on_delete": "analysis.on_delete",
    "online.conversion": "authoring.step_conversion",
    "online.drafts": "authoring.step_drafts",
    "online.executor": "applying.online_steps",
    "online.first_format": "analysis.steps.first_format",
    "online.grammar": "analysis.steps.grammar",
    "online.saving": "authoring.step_saving",
    "online.second_format": "analysis.steps.second_format",
    "online.step": "analysis.steps.step",
    "online.unfinished": "applying.unfinished_steps",
    "optional_fields": "daemon.optional_fields",
    "patching": "base.patching",
    "plan": "daemon.plan",
    "presence": "daemon.presence",
    "progress": "daemon.progress",
    "protection": "applying.data_loss_guard",
    "recovery": "applying.recovery",
    "region_vote": "daemon.region_vote",
    "regions": "daemon.regions",
    "release_check": "daemon.release_check",
    "row_security": "database.row_security",
    "row_waits": "database.row_waits",
    "rows.cursor": "database.rows.cursor",
    "rows.executor": "applying.row_loops",
    "rows.form": "analysis.loop_form",
    "rows.loop": "database.rows.loop",
    "rows.report": "database.rows.report",
    "rows.routing": "database.rows.routing",
    "rules": "daemon.round_rules",
    "run_python": "analysis.python.run_python",
    "session": "daemon.session",
    "shared_statements": "database.shared_statements",
    "sql_files": "database.sql_files",
    "stages.asking": "authoring.asking",
    "stages.begun": "applying.begun_removals",
    "stages.checks": "judging.checks",
    "stages.config": "analysis.stage.config",
    "stages.constraints": "analysis.stage.constraints",
    "stages.data_code": "judging.data_code",
    "stages.drops": "judging.drops",
    "stages.fields": "analysis.stage.fields",
    "stages.findings": "judging.findings",
    "stages.footprints": "online.footprints",
    "stages.halves": "authoring.halves",
    "stages.history": "judging.history",
    "stages.inference": "judging.inference",
    "stages.losses": "judging.losses",
    "stages.operations": "analysis.stage.operations",
    "stages.order": "judging.order",
    "stages.planning": "applying.pre_deploy",
    "stages.removals": "applying.package_removals",
    "stages.renames": "authoring.renames",
    "stages.reviewer": "judging.reviewer",
    "stages.split": "authoring.split",
    "stages.sql": "judging.run_sql",
    "stages.temporary_defaults": "judging.branching",
    "judging.temporary_defaults": "judging.branching",
    "stages.verdict": "analysis.stage.verdict",
    "stages.waiting": "judging.waiting",
    "stages.writing": "authoring.writing",
    "statements": "analysis.sql.statements",
    "step_guard": "database.step_guard",
    "suggestion": "base.command_hints",
    "table_locks": "analysis.sql.table_locks",
    "take_back.advice": "judging.take_back_advice",
    "take_back.command": "authoring.take_back.command",
    "take_back.editing": "authoring.take_back.editing",
    "take_back.missing": "database.missing_objects",
    "take_back.planning": "authoring.take_back.planning",
    "take_back.postponed": "database.postponed_operations",
    "take_back.returning": "authoring.take_back.returning",
    "take_back.unrestored": "applying.unrestored",
    "tenants.backend": "base.tenants_backend",
    "text_files": "base.text_files",
    "unlocked_saves": "analysis.python.unlocked_saves",
    "writes": "analysis.sql.writes",
}


class _OldPaths:
    """A finder and its loader. An old path yields the same module object as the new one, so patches and `isinstance` work across both."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Optional[ModuleSpec]:
        old = name[len(_PREFIX) :]
        if not name.startswith(_PREFIX) or not (old in _MOVED or old in _DISSOLVED):
            return None
        loader: Any = self  # importlib.abc.Loader is slow to import
        return spec_from_loader(name, loader, is_package=old in _DISSOLVED)

    def create_module(self, spec: ModuleSpec) -> None:
        """Python then creates an empty module."""

    def exec_module(self, module: ModuleType) -> None:
        old = module.__name__[len(_PREFIX) :]
        if old in _DISSOLVED:
            return
        new = _PREFIX + _MOVED[old]
        warnings.warn(f"{module.__name__} is internal, and has moved to {new}", DeprecationWarning, stacklevel=2)
        successor = import_module(new)
        for name in _RETIRED.get(old, "").split():
            setattr(successor, name, getattr(import_module(".retired", __package__), name))
        sys.modules[module.__name__] = successor  # the import returns this entry


def install() -> None:
    sys.meta_path.append(_OldPaths())
