"""Runs ``syzygy lint`` on the SQL of a project's migrations, and reports its findings in terms of their Python files."""

import json
import os
import re
import tempfile
from functools import cached_property
from typing import AbstractSet, Any, Callable, Dict, List, NamedTuple, Optional, Set, Tuple

from django.apps import apps
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations import AddConstraint, CreateModel, RemoveConstraint, RunPython, RunSQL
from django.db.migrations.exceptions import NodeNotFoundError

from ...analysis.forecast import uses_transaction
from ...analysis.loop_form import is_loop, why_malformed
from ...analysis.migration_source import Ignore, Source, shown_path
from ...analysis.migration_sql import BEFORE, Key, Part, Writer, Written, flat, load, order, parents
from ...analysis.python.run_python import Finding as CodeFinding
from ...analysis.python.run_python import look_at, look_at_saves
from ...analysis.stage.config import enabled, is_third_party
from ...analysis.stage.verdict import Kind
from ...applying.pre_deploy import foresee
from ...applying.skipped_steps import why_never_finished
from ...base.program import Failed, run
from ...base.tenants_backend import for_all_schemas
from ...database.dropped import config as copy_config
from ...database.dropped.forecast import keeps_no_copy
from ...judging.advice import INSTEAD, LOCK_OTHER_ROWS, LOSSES, OWN, WITH_STEPS, Rule, as_doubt, for_django, rule_of_operation, rules_of
from ...judging.branching import Branching, shown_dependencies
from ...judging.checks import applied_in
from ...judging.findings import review_in
from ...judging.inference import GENERATED, QUESTION, Inference, Origin, regenerating
from ...judging.lingering_keys import COLUMN_BLOCKS_DELETES, LINGERING_RULES, TABLE_BLOCKS_DELETES
from ...judging.losses import LATE_KEY, MISSED, SHARED_DEFAULT, Loss, of_each_fill, of_release, of_unknown_releases
from ...judging.marked_backfills import backfill_advice, is_batched, marked_operations
from ...judging.order import order_advice
from ...judging.run_sql import require_current_plan
from ...judging.temporary_keys import TemporaryKeys
from ...judging.waiting import may_be_waiting
from ...online.binding import StaleSteps, stale_steps
from ...online.engine import LOCK_GROUPS
from ...online.migration import is_written_atomic
from ...online.planning import obstacle, supports_steps
from ...online.steps_file import StepsError, StepsFile
from ...online.steps_file import load as load_steps
from .locks import locked_by
from .report import Finding, Report
from .state_only import abandoned_columns

DIALECTS = ("postgresql", "sqlite")
MYSQL = "mysql"  # the program cannot read its SQL, so only the operations are judged
NOT_OF_DJANGO = ("drop-cascade=off", "no-way-back=off")  # Django adds CASCADE itself, and reversibility is read from the operations
_MAY_WAIT = OWN["stage-order"]._replace(severity="warning", why="migrate --pre-deploy refuses the release until that migration is applied.")
_MAY_OVERTAKE = OWN["stage-order"]._replace(severity="warning", why="Databases can apply the two migrations in either order.")


class _File(NamedTuple):
    """The SQL file that `syzygy` reads for one migration."""

    name: str
    text: str
    operations: Dict[int, int]  # by line


class Project:
    def __init__(self, options: Dict[str, Any]) -> None:
        self.options = options
        self.program = options.get("syzygy") or "syzygy"
        alias = options.get("database") or DEFAULT_DB_ALIAS
        if alias not in connections:
            raise Failed(f"DATABASES has no {alias}; available: {', '.join(connections)}")
        self.connection = connections[alias]
        self.dialect = options.get("sql_analyser") or self.connection.vendor
        if self.dialect not in (*DIALECTS, MYSQL) or self.dialect != self.connection.vendor:
            raise Failed(
                f"the database {alias} is {self.connection.vendor}; only PostgreSQL, SQLite, MySQL and MariaDB are supported. "
                "Choose another with --database"
            )
        try:
            self.loader = load(self.connection)
        except NodeNotFoundError as error:
            raise Failed(str(error)) from None
        self.inference = Inference(self.loader, self.connection, self.program) if enabled() else None
        self.staged = apps.is_installed("syzygy") or self.inference is not None
        self.levels: Dict[str, str] = {"late-default-drop": "off"}  # new code writes every field that has no db_default in its model
        self.edited: Dict[Key, Optional[Set[int]]] = {}  # see selection.choose()
        self.find_crossing: Callable[[Any], Optional[Tuple[int, str, str]]] = lambda migration: None  # see tenants.boundary
        self._sources: Dict[Key, Source] = {}
        for name in options.get("exclude_migration_tests") or []:
            self.levels.update({rule: "off" for rule in rules_of(name)})
        for given in options.get("severity") or []:
            name, _, level = given.partition("=")
            self.levels.update({rule: level for rule in rules_of(name)})

    def source(self, key: Key) -> Source:
        if key not in self._sources:
            self._sources[key] = Source(self.loader.graph.nodes[key])
        return self._sources[key]

    # ---- the directory

    def lint(self, wanted: Set[Key], directory: Optional[str] = None) -> Report:
        """`directory`: where the SQL is kept."""
        report = Report(migrations=len(wanted))
        if not wanted:
            return report
        before, plan = order(self.loader, set(self.loader.graph.nodes) if directory else wanted)
        stages: Dict[Key, str] = {}
        for key in plan:
            stages[key], unclear = self._stage(key)
            if unclear and key in wanted:
                self._add(report, key, "stage-ambiguous", unclear)
        if self.dialect != MYSQL:
            with for_all_schemas():
                written = Writer(self.loader, self.connection, self._cache(), backwards=directory is not None).write(before, plan)
            self._judge_sql(report, wanted, self._files(plan, written, stages), written, stages, directory)
        elif directory:
            raise Failed("--write needs PostgreSQL or SQLite; use manage.py sqlmigrate instead")
        else:
            written = {key: Written([], _unread_sql(self.loader.graph.nodes[key]), []) for key in wanted}
            self._judge_operations(report, {key: stages[key] for key in wanted})
        for key in wanted:
            self._look_at_python(report, key, written[key])
        self._judge_plan(report, wanted)
        self._judge_tenants(report, wanted)
        losses = [(one, one.answer_in(self.source(one.key))) for one in self._losses(wanted)]
        for ignore in (answer for _, answer in losses if answer):
            ignore.used = True
        self._ignore(report, wanted)
        asked = {(".".join(loss.key), loss.operation, rule) for loss, _ in losses for rule in _rules_replaced_by(loss)}
        report.findings = [one for one in report.findings if (one.migration, one.operation, one.rule) not in asked]
        for loss, answer in losses:
            self._add_loss(report, loss, answer)
        strict = self.options.get("warnings_as_errors")
        strictly = {rule for name in strict or [] for rule in rules_of(name)}
        for finding in report.findings:
            if finding.severity == "warning" and strict is not None and (not strict or finding.rule in strictly):
                finding.severity = "error"
        report.findings = [finding for finding in report.findings if finding.severity != "off" and self._is_edited(finding)]
        self._unify_advice(report, {(".".join(loss.key), loss.operation) for loss, _ in losses if loss.needs_only_steps})
        report.put_in_order({".".join(key): number for number, key in enumerate(plan)})
        return report

    def _judge_sql(
        self,
        report: Report,
        wanted: Set[Key],
        files: Dict[Key, _File],
        written: Dict[Key, Written],
        stages: Dict[Key, str],
        directory: Optional[str],
    ) -> None:
        with tempfile.TemporaryDirectory() as scratch:
            place = directory or os.path.join(scratch, "migrations")
            os.makedirs(place, exist_ok=True)
            for one in files.values():
                with open(os.path.join(place, one.name), "w", encoding="utf-8", newline="\n") as file:
                    file.write(one.text)
            self._ask(report, wanted, files, written, stages, place)
            if self.staged:
                self._compare(report, wanted, files, stages, scratch)

    def _judge_operations(self, report: Report, stages: Dict[Key, str]) -> None:
        report.assumptions = [
            "locks and table rewrites cannot be judged on MySQL and MariaDB; only the operations and Python code were checked"
        ]
        kinds = {key: Kind.POST_DEPLOY if stage == "post_deploy" else Kind.PRE_DEPLOY for key, stage in stages.items()}
        for one in review_in(self.inference or Inference(self.loader, self.connection, self.program), kinds):
            self._add(report, one.key, one.rule, one.why, one.operation, rule_of_operation(one.rule))

    def _cache(self) -> str:
        if self.options.get("no_cache"):
            return ""
        home = os.environ.get("XDG_CACHE_HOME") or os.path.join(os.path.expanduser("~"), ".cache")
        place = self.options.get("cache_path") or os.path.join(home, "syzygy-client")
        project = os.path.splitdrive(os.getcwd())[1].strip(os.sep).replace(os.sep, "_")  # a drive letter would replace `place`
        return os.path.join(place, f"{project}_{self.connection.alias}.json")

    def _files(self, plan: List[Key], written: Dict[Key, Written], stages: Dict[Key, str]) -> Dict[Key, _File]:
        numbers = {key: number for number, key in enumerate(plan, 1)}
        files: Dict[Key, _File] = {}
        if BEFORE in written:
            files[BEFORE] = _File(
                "00000_before.sql", "-- syzygy:stage pre_deploy\n" + "\n".join(part.sql for part in written[BEFORE].parts) + "\n", {}
            )
        for key in plan:
            migration = self.loader.graph.nodes[key]
            lines = [f"-- {migration}"]
            if stages[key]:
                lines.append(f"-- syzygy:stage {stages[key]}")
            if not uses_transaction(self.connection, is_written_atomic(migration)):
                lines.append("-- syzygy:no-transaction")
            if self.dialect == "postgresql" and keeps_no_copy(migration):
                lines.append("-- syzygy:no-copy")
            needs = [numbers[parent] for parent in parents(self.loader, key) if parent in numbers] or ([0] if BEFORE in written else [])
            lines.append("-- syzygy:depends " + (" ".join(f"{number:05}" for number in needs) or "none"))
            operations: Dict[int, int] = {}
            for part in written[key].parts:
                text = _disarmed(part, migration.operations[part.operation]).split("\n")
                operations.update({number: part.operation for number in range(len(lines) + 1, len(lines) + len(text) + 1)})
                lines += text
                if "--" in text[-1]:  # Django's semicolon may have ended up in a comment
                    lines.append(";")
            if written[key].back or (written[key].parts and all(one.reversible for one in migration.operations)):
                lines += ["-- syzygy:down", *written[key].back]
            files[key] = _File(f"{numbers[key]:05}_{key[0]}_{key[1]}.sql", "\n".join(lines) + "\n", operations)
        return files

    def _stage(self, key: Key) -> Tuple[str, str]:
        """The stage in which migrate runs it, or why it has none."""
        if self.inference:
            kind, why = self.inference.verdict(key)[:2]
            if kind is Kind.AMBIGUOUS:
                return "", f"the stage is ambiguous: the migration {why}"
            return ("" if kind is Kind.EITHER else kind.name.lower()), ""
        if not self.staged:
            return "", ""
        from syzygy.exceptions import AmbiguousStage
        from syzygy.plan import get_migration_stage

        try:
            stage = get_migration_stage(self.loader.graph.nodes[key])
        except AmbiguousStage as error:
            return "", str(error).rstrip(".")
        return (stage.name.lower() if stage else ""), ""

    def _decided(self, key: Key) -> bool:
        """Whether its stage is declared."""
        if self.inference:
            return self.inference.declared(key) is not None
        from syzygy import conf

        override = getattr(conf, "MIGRATION_STAGES_OVERRIDE", {})
        return bool(getattr(self.loader.graph.nodes[key], "stage", None) or override.get(".".join(key)) or override.get(key[0]))

    # ---- findings

    def _add(
        self,
        report: Report,
        key: Key,
        rule: str,
        message: str,
        operation: int = -1,
        known: Optional[Rule] = None,
        line: int = 0,
        sql: str = "",
        hashed: str = "",
    ) -> Finding:
        known = known or OWN.get(rule) or Rule("cannot work", "error", "", "")
        severity, source = self.levels.get(rule, known.severity), self.source(key)
        place = source.place(operation)
        column = place.column if not line else len(source.text(line)) - len(source.text(line).lstrip()) + 1
        finding = Finding(
            rule, known.group, severity, ".".join(key), source.path, line or place.line, column, message, known.why, self._advice(key, rule, known), sql,
            source.text(line or place.line), end=line or place.end, operation=operation, hashed=hashed,
        )  # fmt: skip
        if not any(
            (one.rule, one.message, one.migration, one.line) == (rule, message, finding.migration, finding.line) for one in report.findings
        ):
            report.findings.append(finding)
        return finding

    def _ask(
        self, report: Report, wanted: Set[Key], files: Dict[Key, _File], written: Dict[Key, Written], stages: Dict[Key, str], directory: str
    ) -> None:
        keys = {one.name: key for key, one in files.items()}
        ours = {*OWN, *LOSSES, "no-way-back"} - {"stage-ambiguous", "stale-copy", "copy-loses-writes", "late-unique", *LINGERING_RULES}
        copies = copy_config.load({})
        restorable = ["overwritten-data=off"] if copies.keeps_changes and copies.seconds and self.connection.vendor == "postgresql" else []
        severities = [*NOT_OF_DJANGO, *restorable, *(f"{rule}={level}" for rule, level in self.levels.items() if rule not in ours)]
        names = [files[key].name for key in wanted if written[key].parts]
        if not names:
            return
        flags = [
            *([] if self.staged else ["--one-phase"]),
            f"--keep-dropped={'7d' if copies.seconds else 0}",  # only whether there are copies matters
            f"--keep-changed={'try' if copies.keeps_changes else 'off'}",
            *(word for one in severities for word in ("--severity", one)),
            *self.options.get("flag", []),
        ]
        told = self._run_linter(names, flags, directory)
        report.statements = told["statements"]
        report.assumptions = [
            one.replace("--server-version", "--flag=--server-version=…").replace("--database", "--flag=--database=URL")
            for one in told["assumptions"]
        ]
        steps = {key: self._steps(report, key) for key in wanted}
        temporary_keys = self._temporary_keys(wanted, stages)
        batched = {key for key in wanted if steps[key] and marked_operations(self.loader.graph.nodes[key])}
        found = [(keys[os.path.basename(one["file"])], one) for one in told["findings"]]
        for key, one in found + self._backfill_obstacles(batched, stages, flags):
            if _avoided_by(steps[key], one, stages[key]):
                continue
            operations, lines = files[key].operations, files[key].text.split("\n")
            operation = operations.get(one["line"], -1)
            parts = [part for part in written[key].parts if part.operation == operation]
            statement = next((part for part in parts if lines[one["line"] - 1] in part.sql), Part(operation, ""))
            ambiguous = any((known.rule, known.migration) == ("stage-ambiguous", ".".join(key)) for known in report.findings)
            by_hand = any(at == operation and isinstance(it, RunSQL) for at, it in flat(self.loader.graph.nodes[key].operations))
            if (one["rule"] == "stage-ambiguous" and ambiguous) or (not by_hand and _written_by_django(one, parts)):
                continue
            if one["rule"] == MISSED:  # only this package knows the release and the steps
                continue
            if one["rule"] == "late-addition" and self._decided(key):  # as with the rule "stage", a declared stage is accepted
                continue
            if statement.anew and (
                one["rule"] == "new-foreign-key" or (one["rule"] == "foreign-key-scan" and not statement.changes_action)
            ):
                continue
            in_python = _renumbered(one["message"], operations, self.source(key))
            safe = for_django(one["safe"])
            finding = self._add(
                report,
                key,
                one["rule"],
                in_python,
                operation,
                Rule(one["group"], one["severity"], one["why"], safe),
                sql=statement.sql.strip(),
            )
            if one.get("ignoredBecause") is not None:
                report.findings[-1].ignored = one["ignoredBecause"]
            if (steps[key] and self._concerns_new_model(key, one["rule"])) or self._is_answered_by_stage(key, one["rule"]):
                finding.severity = "off"  # still found, so that an ignore comment counts as used
            if one["rule"] in (COLUMN_BLOCKS_DELETES, TABLE_BLOCKS_DELETES) and temporary_keys and temporary_keys.cover(key, operation):
                finding.severity = "off"

    def _temporary_keys(self, wanted: Set[Key], stages: Dict[Key, str]) -> Optional[TemporaryKeys]:
        """None without the built-in stages, whose ``--pre-deploy`` adds the keys."""
        early = (key for key in wanted if stages[key] == "pre_deploy")
        return TemporaryKeys(self.inference, wanted, early) if self.inference else None

    def _run_linter(self, names: List[str], flags: List[str], directory: str) -> Any:
        words = ["lint", *sorted(names), "--format", "plain", "--dialect", self.dialect, "--output", "json", *flags]
        return json.loads(run(self.program, words, directory))

    def _backfill_obstacles(self, batched: Set[Key], stages: Dict[Key, str], flags: List[str]) -> List[Tuple[Key, Dict[str, Any]]]:
        """A run of its own: it needs the triggers of the whole history, and the other rules for a backfill assume that the program applies it."""
        if not batched:
            return []
        _, plan = order(self.loader, set(self.loader.graph.nodes))
        with for_all_schemas():
            written = Writer(self.loader, self.connection, self._cache()).write([], plan)
        files = self._files(plan, written, {key: stages.get(key, "") for key in plan})
        with tempfile.TemporaryDirectory() as directory:
            for key, one in files.items():
                # The marker replaces the title, so that the lines keep their numbers.
                text = "-- syzygy:backfill\n" + one.text.partition("\n")[2] if key in batched else one.text
                with open(os.path.join(directory, one.name), "w", encoding="utf-8", newline="\n") as file:
                    file.write(text)
            keys = {files[key].name: key for key in batched}
            findings = self._run_linter(list(keys), flags, directory)["findings"]
        doubts = (as_doubt(one) for one in findings if one["rule"] == "backfill-obstacle")
        return [(keys[os.path.basename(one["file"])], one) for one in doubts if one]

    @cached_property
    def _stale(self) -> Dict[Key, StaleSteps]:
        found = stale_steps(Inference(self.loader, self.connection), self.loader.graph.nodes)
        return {(one.migration.app_label, one.migration.name): one for one in found}

    def _steps(self, report: Report, key: Key) -> Optional[StepsFile]:
        migration = self.loader.graph.nodes[key]
        if getattr(migration, "steps", "") and key in self._stale:
            self._add(report, key, "stale-steps", self._stale[key].message())
        try:
            steps = load_steps(migration) if getattr(migration, "steps", "") and self.dialect == "postgresql" else None
        except StepsError as error:
            self._add(report, key, "stale-steps", str(error).partition("\n")[0])
            return None
        if steps and self._is_release and (unfinished := why_never_finished(self.loader, migration)):
            why, hint = unfinished
            self._add(report, key, "stale-steps", f"its post-deploy steps will not run, because {why}").safe = hint
        return steps

    def _concerns_new_model(self, key: Key, rule: str) -> bool:
        """makemigrations writes these into a pre-deploy migration only for a model or field of the same release. The steps show that
        the migration was not edited since."""
        is_generated = self.inference is not None and self.inference.origin(key) is Origin.MAKEMIGRATIONS
        return is_generated and rule in ("add-not-null-column", "new-check", "new-foreign-key", "new-unique")

    def _is_answered_by_stage(self, key: Key, rule: str) -> bool:
        """makemigrations asks for the stage of a dropped unique key, and so of a key that takes its name.

        It removes a CHECK after the deployment only if the final schema implies it, which the program cannot always see.
        """
        if self.inference is not None and self.inference.origin(key) is Origin.MAKEMIGRATIONS:
            return rule in ("late-check-drop", "drop-checked-column")
        if self.inference is None or self.inference.origin(key) is not Origin.AUTHOR:
            return False
        operations = self.loader.graph.nodes[key].operations
        dropped = {one.name for one in operations if isinstance(one, RemoveConstraint)}
        added = [one.constraint.name for one in operations if isinstance(one, AddConstraint)]
        only_swaps = bool(added) and dropped.issuperset(added) and len(operations) == len(dropped) + len(added)
        return rule in ("drop-unique", "late-unique-drop") or (rule == "new-unique" and only_swaps)

    def _is_edited(self, finding: Finding) -> bool:
        app, _, name = finding.migration.partition(".")
        operations = self.edited.get((app, name))
        return operations is None or finding.operation < 0 or finding.operation in operations

    def _advice(self, key: Key, rule: str, known: Rule) -> str:
        migration, by_hand = self.loader.graph.nodes[key], INSTEAD.get(rule, known.safe)
        if rule == "stale-steps":
            return f"{self._stale[key].hint()}." if key in self._stale else f"Run manage.py syzygysplit {migration}."
        if rule == "backfill-marker":
            return f"{backfill_advice(migration, self.connection)} For a small table, remove the comment."
        if rule in WITH_STEPS and self._can_convert(migration):
            return f"{_splitting(migration)} Without them: {by_hand}"
        if self.inference is None:
            return by_hand
        by_hand = re.sub(r"Stage\.(\w+_DEPLOY)", lambda stage: f'"{stage[1].lower()}"', by_hand)  # only django-syzygy needs the import
        cause = self.inference.verdict(key).rule if rule == "stage-ambiguous" else rule
        return regenerating(migration, cause) + by_hand

    def _can_convert(self, migration: Any) -> bool:
        is_fixed = is_third_party(migration.app_label) or obstacle(migration) or getattr(migration, "steps", "")
        return supports_steps(self.connection) and not is_fixed

    def _unify_advice(self, report: Report, lacking_steps: Set[Tuple[str, int]]) -> None:
        """Gives the findings of an operation one piece of advice, if following that one settles or changes the others."""
        operations: Dict[Tuple[str, int], List[Finding]] = {}
        for one in (one for one in report.shown() if one.operation >= 0):
            operations.setdefault((one.migration, one.operation), []).append(one)
        for place, findings in operations.items():
            app, _, name = place[0].partition(".")
            migration, locks = self.loader.graph.nodes[app, name], [one for one in findings if one.group in LOCK_GROUPS and one.sql]
            settled = locks + [one for one in findings if one.rule == SHARED_DEFAULT and place in lacking_steps]
            advice = next((one.safe for one in findings if one.rule == MISSED or regenerating(migration, one.rule)), "")
            if not advice and len(settled) > 1 and any(one.rule in WITH_STEPS for one in locks) and self._can_convert(migration):
                advice = _splitting(migration)
            for one in settled if advice else ():
                one.safe = advice

    def _look_at_python(self, report: Report, key: Key, written: Written) -> None:
        migration, source = self.loader.graph.nodes[key], self.source(key)
        pythons = 0
        for number, operation in flat(migration.operations):
            if isinstance(operation, RunPython):
                pythons += 1
                for found in look_at(operation):
                    self._add_of_code(report, key, number, found)
                self._look_at_saves(report, key, number, operation)
                locked = (
                    locked_by(part for part in written.parts if not part.late and part.pythons < pythons)
                    if self.dialect == "postgresql"
                    and uses_transaction(self.connection, migration.atomic)
                    and operation.code is not RunPython.noop
                    else None
                )
                if locked:
                    line, name = source.place(locked[0]).line, getattr(operation.code, "__name__", "its code")
                    self._add(
                        report,
                        key,
                        "python-under-lock",
                        f"runs {name}() while the lock from line {line} blocks all queries on table {locked[1]}",
                        number,
                        hashed=f"runs {name}() while line {line} still keeps everybody out of table {locked[1]}",
                    )
            elif isinstance(operation, RunSQL) and not operation.reversible:
                self._add(report, key, "no-way-back", "RunSQL has no reverse_sql, and so the migration cannot be reverted", number)
        if why := why_malformed(migration):
            self._add(report, key, "for-each-row", f"the migration {why}")
        for number in () if is_batched(migration, self.connection) else marked_operations(migration):
            self._add(report, key, "backfill-marker", "RunSQL is marked as a backfill, but would run as one statement", number)
        for number, table, column in abandoned_columns(self.loader, key):
            message = f"removes a field only from Django's state, while column {column} of table {table} stays NOT NULL without a default"
            self._add(report, key, "state-only-removal", message, number)
        if not self.options.get("ignore_sqlmigrate_errors"):
            for number, why in written.untold.items():
                self._add(
                    report, key, "sql-unknown", f"its SQL cannot be generated: {why}", number, hashed=f"its SQL cannot be told: {why}"
                )

    def _look_at_saves(self, report: Report, key: Key, number: int, operation: Any) -> None:
        migration, rule = self.loader.graph.nodes[key], OWN["unlocked-save"]
        if not self._is_release or migration.replaces:
            rule = rule._replace(severity="off")  # still found, so that its ignore comment counts as used
        if is_loop(operation):
            rule = rule._replace(safe=LOCK_OTHER_ROWS)
        new_models = {earlier.name_lower for earlier in migration.operations[:number] if isinstance(earlier, CreateModel)}
        for found in look_at_saves(operation, migration.atomic, new_models):
            self._add_of_code(report, key, number, found, rule)

    def _add_of_code(self, report: Report, key: Key, number: int, found: CodeFinding, known: Optional[Rule] = None) -> None:
        own_file = self.source(key).absolute
        here = os.path.abspath(found.file or own_file) == own_file
        where = "" if here else f" ({shown_path(found.file)}:{found.line})"
        hashed = found.hashed and found.hashed + where
        self._add(report, key, found.rule, found.message + where, number, known, line=found.line if here else 0, hashed=hashed)

    @property
    def _is_release(self) -> bool:
        """Only the migrations of a branch, or the unapplied ones, are known to ship together. Others may have shipped long ago."""
        return bool(self.options.get("git_commit_id") or self.options.get("unapplied_migrations"))

    def _without_squashes(self, wanted: Set[Key]) -> Set[Key]:
        """A branch's squashed migration repeats earlier releases."""
        return {key for key in wanted if not (self.options.get("git_commit_id") and self.loader.graph.nodes[key].replaces)}

    def _judge_plan(self, report: Report, wanted: Set[Key]) -> None:
        """Asks the planner of ``migrate --pre-deploy``. On a branch, the post-deploy stage of an earlier release may still be waiting."""
        inference = self.inference
        if inference is None or not self._is_release:
            return
        release = self._without_squashes(wanted) - self.edited.keys()
        waiting = may_be_waiting(inference, release).keys() if self.options.get("git_commit_id") else set()
        foreseen = foresee(inference, release)
        for key, blocker in foreseen.blocked.items():
            message = f"the migration is pre-deploy, but must run after {'.'.join(blocker)}, which is post-deploy"
            self._add(report, key, "stage-order", message).safe = order_advice(inference, key, blocker, wanted, ship_together=True).text
        for refusal in foreseen.findings:
            if not any(one.migration == ".".join(refusal.key) and one.severity == "error" for one in report.findings):
                rule = rule_of_operation(refusal.rule)._replace(severity="error")
                self._add(report, refusal.key, refusal.rule, refusal.why, refusal.operation, rule).safe = refusal.hint()
        # makemigrations has warned about the order of what it wrote.
        by_hand = sorted(key for key in release if not any(hasattr(inference.graph.nodes[key], name) for name in (GENERATED, QUESTION)))
        if by_hand:
            self._judge_branches(report, inference, [key for key in by_hand if key not in foreseen.blocked], release, waiting)

    def _judge_branches(
        self, report: Report, inference: Inference, by_hand: List[Key], release: Set[Key], waiting: AbstractSet[Key]
    ) -> None:
        """These are warnings, because the files do not say whether production has applied the other migration."""
        blocked, branching = foresee(inference, release, waiting).blocked if waiting else {}, Branching(inference)
        for key in by_hand:
            if blocker := blocked.get(key):
                message = (
                    f"the migration is pre-deploy, but must run after {'.'.join(blocker)}, which is post-deploy and may still be pending"
                )
                self._add(report, key, "stage-order", message, known=_MAY_WAIT).safe = order_advice(inference, key, blocker).text
            for other in branching.overtaken(key, release | waiting):
                message = f"the migration does not depend on {'.'.join(other)}, which is post-deploy and changes something that it uses"
                advice = f"If it must run after that one, add {shown_dependencies([other])} to its dependencies."
                self._add(report, key, "stage-order", message, known=_MAY_OVERTAKE).safe = advice

    def _judge_tenants(self, report: Report, wanted: Set[Key]) -> None:
        """Only what ``migrate`` would refuse. An applied migration needs a later one instead of an edit."""
        for key in self._without_squashes(wanted) if self._is_release else ():
            crossing = self.find_crossing(self.loader.graph.nodes[key])
            if crossing and not (is_third_party(key[0]) or self._is_first_deployment):
                operation, message, advice = crossing
                self._add(report, key, "leaves-tenant", message, operation).safe = advice

    def _losses(self, wanted: Set[Key]) -> List[Loss]:
        if self.inference is None:
            return []
        wanted = self._without_squashes(wanted)
        if self._is_release:
            return of_release(self.inference, wanted)
        return [*of_unknown_releases(self.inference, wanted), *of_each_fill(self.inference, wanted)]

    @cached_property
    def _is_first_deployment(self) -> bool:
        return bool(self.options.get("unapplied_migrations")) and not applied_in(self.connection)

    def _add_loss(self, report: Report, loss: Loss, answer: Optional[Ignore]) -> None:
        if loss.is_covered or (loss.rule in (MISSED, SHARED_DEFAULT) and self._is_first_deployment):
            return
        asked = [one for one in report.findings if (one.migration, one.rule) == (".".join(loss.key), loss.rule) and one.sql]
        if asked and loss.rule in LINGERING_RULES:  # the program's findings stay, because a baseline may hold their wording
            for one in asked:
                one.severity, one.safe = self.levels.get(loss.rule, "error"), loss.hint()
            return
        is_new = self._is_release or self.source(loss.key).ships_with
        finding = self._add(
            report, loss.key, loss.rule, loss.why, loss.operation, LOSSES[loss.rule]._replace(severity="error" if is_new else "warning")
        )
        finding.safe, finding.ignored = loss.hint(), answer.because if answer else None

    def _ignore(self, report: Report, wanted: Set[Key]) -> None:
        for key in wanted:
            source = self.source(key)
            if not source.ignores:
                continue
            mine = [one for one in report.findings if one.migration == ".".join(key)]
            for ignore in source.ignores:
                if not ignore.because or not ignore.rules:
                    what = "names no rule" if not ignore.rules else "gives no reason, and is not heeded: … because …"
                    message = (
                        "the ignore gives no reason, so it has no effect; add: because …" if ignore.rules else "the ignore names no rule"
                    )
                    self._add(report, key, "bad-ignore", message, line=ignore.line, hashed=f"the ignore {what}")
                    continue
                rules = {rule for name in ignore.rules for rule in rules_of(name)}
                for one in mine:
                    if one.rule in rules and self._meant(ignore, one, source):
                        one.ignored, ignore.used = ignore.because, True
                if not ignore.used and not all(self.levels.get(rule) == "off" for rule in rules):
                    self._add(report, key, "unused-ignore", f"there is no {' or '.join(ignore.rules)} here to ignore", line=ignore.line)

    @staticmethod
    def _meant(ignore: Ignore, finding: Finding, source: Source) -> bool:
        operation = source.place(finding.operation)
        return ignore.whole or finding.line <= ignore.about <= finding.end or operation.line <= ignore.about <= operation.end

    # ---- the two inferences

    def _compare(self, report: Report, wanted: Set[Key], files: Dict[Key, _File], stages: Dict[Key, str], scratch: str) -> None:
        """Reports migrations whose SQL suggests another stage."""
        ours = os.path.join(scratch, "ours")
        os.mkdir(ours)
        keys = {one.name: key for key, one in files.items()}
        for one in files.values():
            with open(os.path.join(ours, one.name), "w", encoding="utf-8", newline="\n") as file:
                file.write(re.sub(r"^-- syzygy:(stage|depends) .*\n", "", one.text.partition("\n-- syzygy:down\n")[0], flags=re.MULTILINE))
        config = os.path.join(scratch, "ours.toml")
        with open(config, "w", encoding="utf-8", newline="\n") as file:
            file.write('[stages.fallback]\n"*" = "pre_deploy"\n')  # recognised by its source: no opinion
        try:
            told = json.loads(
                run(
                    self.program,
                    ["--config", config, "plan", ".", "--format", "plain", "--dialect", self.dialect, "--output", "json"],
                    ours,
                )
            )
        except (Failed, ValueError):
            return  # lint reports errors in the files
        require_current_plan(self.program, told)
        for step in told["steps"]:
            key = keys[os.path.basename(step["file"])]
            inferred = key in wanted and step["source"] == "inferred" and not self._decided(key)
            if inferred and stages[key] and step["stage"] != stages[key] and not step["either_stage"]:
                why = re.sub(r"^inferred: | \([^()]*\)$", "", step["why"])
                runner = "migrate" if self.inference else "django-syzygy"
                message = f"{runner} runs it {stages[key]}, and by its SQL it is {step['stage']}: it {why}"
                self._add(report, key, "stage", message, hashed=_first_wording(message))


# Baselines hash the stage reasons in the wording of 0.1.0. The order matters.
_REWORDED = (
    (", which old code cannot violate", ", which all that old code writes keeps"),
    ("revokes privileges that are already revoked", "revokes rights that are gone already"),
    ("revokes the grant option for privileges", "revokes the right to grant rights"),
    ("(grants|revokes) privileges", r"\1 rights"),
    ("enables row-level security", "turns row level security on"),
    ("stops (.*) from inheriting from (.*)", r"takes \1 out of what \2 holds"),
)


def _first_wording(message: str) -> str:
    for current, first in _REWORDED:
        message = re.sub(current, first, message)
    return message


def _splitting(migration: Any) -> str:
    return f"Run manage.py syzygysplit {migration}, which writes online steps."


def _rules_replaced_by(loss: Loss) -> Tuple[str, ...]:
    """The program reports the same harm under these rules, with other advice."""
    return (LATE_KEY,) if loss.rule == LATE_KEY else loss.also_answered_by


def _avoided_by(steps: Optional[StepsFile], finding: Dict[str, Any], stage: str) -> bool:
    """Findings are about the migration as it is written. Its steps were linted for locks when they were generated."""
    if steps is None:
        return False
    if finding["group"] in LOCK_GROUPS:
        return finding["rule"] not in steps.locks
    if finding["rule"] == "narrow-type" and stage == "post_deploy":  # the copy is verified, and old code has stopped
        return "rewrite-type" not in steps.locks
    is_divided = any(step.deferred for step in steps.steps)
    return is_divided and (finding["group"] in ("breaks old code", "breaks new code") or finding["rule"] == "stage-ambiguous")


def _unread_sql(migration: Any) -> Dict[int, str]:
    return {number: "RunSQL is not analysed on MySQL" for number, operation in flat(migration.operations) if isinstance(operation, RunSQL)}


def _disarmed(part: Part, operation: Any) -> str:
    """Comments in the SQL are not directives, except for an ignore comment in RunSQL."""
    allowed = "(?!ignore)" if isinstance(operation, RunSQL) else ""
    return re.sub(rf"^(\s*--\s*)syzygy:{allowed}", r"\1", part.sql, flags=re.MULTILINE)


def _renumbered(message: str, operations: Dict[int, int], source: Source) -> str:
    return re.sub(r"\bline (\d+)\b", lambda match: f"line {source.place(operations.get(int(match.group(1)), -1)).line}", message)


def _written_by_django(finding: Dict[str, Any], parts: List[Part]) -> bool:
    """Whether the finding is about a temporary step in altering a field: a recreated foreign key, or a default for the existing rows."""
    same = [part.sql for part in parts]
    if finding["rule"] == "drop-default":
        column = re.search(r"column (\S+) of table", finding["message"])
        return column is not None and any(re.search(rf'ALTER COLUMN "?{re.escape(column.group(1))}"? SET DEFAULT', sql) for sql in same)
    text = "\n".join(same)
    if finding["rule"] == "loosen-constraint" and "NOT NULL" not in finding["message"]:
        return "DROP CONSTRAINT" in text and ("FOREIGN KEY" in text or "DROP COLUMN" in text)
    return False
