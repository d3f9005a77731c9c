"""The steps of the migrations that ``makemigrations`` is about to write."""

from typing import Any, Dict, Iterator, List, Mapping, Sequence

from django.db import migrations
from django.db.migrations.operations.fields import FieldOperation
from django.db.migrations.operations.models import IndexOperation, ModelOptionOperation
from django.db.migrations.state import ProjectState

from ..analysis.stage.config import parse_stage
from ..base.program import Failed
from ..daemon.plan import POST_DEPLOY, PRE_DEPLOY
from ..database.column_defaults import unique_default_sql
from ..judging.findings import CHOICE
from ..judging.inference import QUESTION
from ..online.engine import Engine, Refused
from ..online.planning import Planned, Planner, obstacle, supports_steps
from ..online.steps_file import steps_path
from .halves import Finish
from .step_saving import save, warnings

_ALTERING = (FieldOperation, IndexOperation, ModelOptionOperation, migrations.RenameModel)  # the others scan no existing table
_ANSWERABLE = {"change-type", "new-foreign-key", "rename-column"}  # the questions for which steps exist


class Drafts:
    """`new` is in order, and `state` is the one before it. Replaces each :class:`Finish` by the attributes that pair two migrations.

    `online`: the migrations were divided on the assumption that steps can be written. `of_keys`: those that only ask about unique keys.
    Their steps are the same for either answer, so they need not wait for it.
    """

    def __init__(self, new: Sequence[Any], state: ProjectState, connection: Any, online: bool = False, of_keys: Sequence[Any] = ()) -> None:
        self._connection, self._is_supported = connection, bool(new) and supports_steps(connection)
        self._planned: Dict[str, Planned] = {}
        self._warnings: List[str] = []
        self._postponed: List[str] = []  # the migrations that may need steps, for which the program is missing
        self._failure = ""
        self.lacks_needed_steps = False  # the assumption was wrong
        bridged = self._pair(new)
        state = state.clone()
        for migration in new if self._is_supported else ():
            renames = [one for one in migration.operations if one in bridged]
            fills = online and any(isinstance(one, migrations.AddField) and unique_default_sql(one.field) for one in migration.operations)
            if migration in of_keys or not getattr(migration, QUESTION, ""):
                self._plan(migration, state, renames)
            planned = self._planned.get(str(migration), Planned())
            self.lacks_needed_steps |= bool(renames) and not planned.is_deferred
            self.lacks_needed_steps |= fills and (not planned.file.steps or bool(planned.refusals))
            migration.mutate_state(state, preserve=False)

    @staticmethod
    def are_possible(connection: Any) -> bool:
        return supports_steps(connection) and Engine().is_available()

    def save(self, path: str, migration: Any, attributes: Mapping[str, str]) -> str:
        """After Django has written the migration. Returns the path of its steps file, if it has one."""
        planned = self._planned.get(str(migration))
        if attributes or planned:
            save(path, migration, planned, attributes)
        return steps_path(path) if planned and planned.file.steps else ""

    def warnings(self) -> Iterator[str]:
        yield from self._warnings
        if self._postponed:
            yield (
                f"{', '.join(self._postponed)} may block writes while PostgreSQL scans a table, because no online steps were written.\n"
                f"detail: {self._failure}\n"
                f"hint: Before you deploy, run this where the program is installed: manage.py syzygysplit {' '.join(self._postponed)}"
            )

    def command_for_question(self, migration: Any, rules: Sequence[str]) -> str:
        """The hint with the command that answers its question, if there is one."""
        if not self._is_supported or not rules or not _ANSWERABLE.issuperset(rules) or obstacle(migration):
            return ""
        if set(rules) != {"rename-column"}:
            changed = "type" if "change-type" in rules else "relation"
            return (
                f"STAGE is {CHOICE}. "
                f"To set the stage and change the {changed} without blocking writes, run: manage.py syzygysplit {migration} --stage STAGE"
            )
        return f"To rename the column while both releases work, run: manage.py syzygysplit {migration}"

    def _pair(self, new: Sequence[Any]) -> List[Any]:
        """Returns the renames."""
        renames = []
        for late in new:
            for rename in [one.rename for one in late.operations if isinstance(one, Finish)]:
                early = next(one for one in new if rename in one.operations)
                early.finished_by, late.finishes = late.name, early.name
                self.lacks_needed_steps |= (getattr(early, "stage", ""), getattr(late, "stage", "")) != (PRE_DEPLOY, POST_DEPLOY)
                renames.append(rename)
            late.operations = [one for one in late.operations if not isinstance(one, Finish)]
        return renames

    def _plan(self, migration: Any, state: ProjectState, renames: List[Any]) -> None:
        stage = getattr(migration, "stage", None)
        if not any(isinstance(one, _ALTERING) for one in migration.operations):
            return
        try:
            planner = Planner(migration, state, self._connection, Engine(command=["manage.py", "syzygysplit", str(migration)]))
            if renames or planner.may_block():
                planned = planner.within(parse_stage(stage, f"the stage of {migration}").value if stage else "", renames)
                self._planned[str(migration)] = planned
                self._warnings += warnings(migration, planned)
        except Refused as refusal:
            self._warnings.append(
                f"{migration} has no online steps.\ndetail: {refusal}\nhint: To see whether it blocks writes, run: manage.py syzygylint {migration}"
            )
        except Failed as error:
            self._postponed.append(str(migration))
            self._failure = str(error)
