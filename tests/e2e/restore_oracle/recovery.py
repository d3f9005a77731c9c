"""Restores what `syzygy dropped` lists, and follows the advice of each refusal."""

import json
import re
import shlex
import signal
from collections import Counter
from dataclasses import dataclass, field, replace
from typing import Any

from .cases import Case
from .database import AUDITOR, READER, STRANGER, Database, Values, Writer, Wrong
from .release import Project
from .tables import Security, quoted

_REFUSED = 65
_REFUSALS_MAX = 5  # for one copy
_WORD = r"(?:'[^']*'|[^\s'])+"  # for a shell


@dataclass(frozen=True)
class Request:
    name: str
    column: str | None  # None restores whole rows
    new_name: str = ""
    into_existing: bool = False
    allows_triggers: bool = False

    @property
    def arguments(self) -> list[str]:
        flags = (["--as", self.new_name] if self.new_name else []) + (["--into-existing"] if self.into_existing else [])
        flags += ["--allow-triggers"] if self.allows_triggers else []
        return ["dropped", "restore", self.name, *flags, "--output", "json"]


def _printed(pattern: str, message: str) -> str:
    if not (found := re.search(pattern, message, re.DOTALL)):
        raise Wrong(f"the refusal has no advice that can be followed: {message}")
    return found[1]


def _word_after(text: str, message: str) -> str:
    return shlex.split(_printed(f"{text} ({_WORD})", message))[0]


@dataclass
class Recovery:
    case: Case
    database: Database
    project: Project
    followed: Counter[str] = field(default_factory=Counter)  # the reasons of refusals
    has_allowed_triggers: bool = False

    def copies(self) -> list[dict[str, Any]]:
        listed = self.project.run(["dropped", "--output", "json"])
        if listed.code != 0:
            raise Wrong(f"syzygy dropped exited {listed.code}")
        return list(json.loads(listed.out)["copies"])

    def recover(self, writer: Writer, copies: list[dict[str, Any]]) -> dict[str, Values]:
        """The values of each column that has a copy."""
        table = writer.table
        prefix = "" if table.schema == "public" else f"{table.schema}."
        earlier = writer.change.earlier_names  # a step that is resumed after its renames lists the new names
        recovered: dict[str, Values] = {}
        newest = {tuple(copy["objects"]): copy for copy in copies}  # a step that has failed halfway may leave an earlier one
        for copy in newest.values():
            name = copy["objects"][0]
            listed_table, _, column = name.removeprefix(prefix).partition(".")
            if (member := earlier.get(listed_table, listed_table)) not in table.members:
                continue
            if writer.change.suffix and member != table.name + writer.change.suffix:
                continue  # another partition, which was only rewritten
            self._require_private(f"syzygy_dropped.{quoted(copy['copy'])}", member == table.name and table.security is not Security.NONE)
            is_ambiguous = sum(name in other["objects"] for other in copies) > 1
            exact_name = f"{copy['copy']}.{column}" if column else copy["copy"]
            request = self._restore(Request(exact_name if is_ambiguous else name, column or None), writer)
            if request.column:
                relation, places = writer.relations[member], {column: request.new_name or column}
            else:
                restored = f"{table.schema}.{quoted(request.new_name or listed_table)}"
                self._require_private(restored, False)
                relation = self.database.value("SELECT %s::regclass::oid", restored)
                places = {one: one for one in self.database.column_names(relation)}
            self._require_same_access(relation, writer, member)
            # Two copies may have the same row, but a table without a key may also have it twice.
            for lost, place in places.items():
                original = earlier.get(lost, lost)
                recovered[original] = recovered.get(original, Counter()) | self.database.values(relation, quoted(place), writer.last_tag)
        return recovered

    def _require_private(self, table: str, has_row_security: bool) -> None:
        if self.database.value("SELECT has_table_privilege(%s, %s, 'select')", STRANGER, table):
            raise Wrong(f"default privileges have made {table} readable")
        if has_row_security and self.database.rows_seen_by(AUDITOR, table):
            raise Wrong(f"{table} shows rows that row security had hidden")

    def _require_same_access(self, relation: int, writer: Writer, member: str) -> None:
        """An unprivileged role reads exactly the rows that its grant and the policy showed it before."""
        database, table, name = self.database, writer.table, self.database.name_of(relation)
        has_schema = database.value("SELECT has_schema_privilege(%s, %s, 'usage')", READER, table.schema)  # a restore does not grant it
        tags = database.query(f"SELECT tag FROM {name}") if member == table.name and has_schema else []
        expected = {tag for (tag,) in tags if table.security is Security.NONE or tag % 2 == 0}
        if (seen := database.tags_seen_by(READER, name)) != expected:
            raise Wrong(f"{READER} sees {len(seen - expected)} rows too many and {len(expected - seen)} too few in {name}")

    def _restore(self, request: Request, writer: Writer) -> Request:
        """Returns the request that succeeded."""
        kills = list(self.case.restore_kills)
        for _ in range(len(kills) + _REFUSALS_MAX):
            ended = self.project.run(request.arguments, kills[0] if kills else "")
            if ended.code == 0:
                return request
            if ended.code == -signal.SIGKILL and kills:
                kills.pop(0)
                if not any(copy["state"] == "restoring" for copy in self.copies()):
                    return request  # it was killed after its last commit
            elif ended.code == _REFUSED:
                error = json.loads(ended.out)["error"]
                self.followed[error["reason"]] += 1
                request = self._follow(error["reason"], error["message"], request, writer)
            else:
                raise Wrong(f"restore exited {ended.code}")
        raise Wrong("the advice of restore leads nowhere")

    def _follow(self, reason: str, message: str, request: Request, writer: Writer) -> Request:
        # A table that hidden code may have rewritten is copied whole, although only a column is empty afterwards.
        has_room = writer.change.leaves_room and (request.column is not None or not writer.change.columns)
        match reason:
            case "RESTORE_EXISTS" if "the child table" in message:
                self.database.change_schema(_printed(r"pass --into-existing: (.*);", message))
                return replace(request, into_existing=True)
            case "RESTORE_EXISTS" if has_room and self.case.fills_existing:
                return replace(request, into_existing=True)
            case "RESTORE_EXISTS":
                return replace(request, new_name=_word_after("pass --as", message))
            case "RESTORE_NEEDS_TABLE":
                return Request(_word_after("run: syzygy dropped restore", message), None, _word_after("--as", message))
            case "RESTORE_TYPE_MISSING":
                self.database.change_schema(_printed(r"(CREATE .*);", message))
            case "RESTORE_PUBLISHED":
                self.database.change_schema(_printed(r"pass --into-existing: (.*);", message))
                return replace(request, into_existing=True)
            case "RESTORE_FIRES_TRIGGERS" if "GRANT" in message:
                self.database.execute(_printed(r"(GRANT .*);", message))
            case "RESTORE_FIRES_TRIGGERS":
                self.has_allowed_triggers = True
                return replace(request, allows_triggers=True)
            case "RESTORE_DOES_NOT_FIT" if "instead of --into-existing" in message:
                return Request(request.name, request.column, _word_after("pass --as", message))
            case _:
                raise Wrong(f"restore refuses: {message}")
        return request
