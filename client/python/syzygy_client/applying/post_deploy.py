"""The plan of ``migrate --post-deploy`` without regions. With regions, a plain ``migrate`` already is the post-deploy stage."""

from typing import Any, Callable, Dict, List, Type

from django.db.migrations.executor import MigrationExecutor

from ..daemon.plan import PRE_DEPLOY, UNKNOWN
from .pre_deploy import AmbiguousPlan, DjangoPlan, pending_stages, step_stages


def post_deploy_executor(base: Type[MigrationExecutor], say: Callable[[str], None]) -> Type[MigrationExecutor]:
    """An executor that plans only the post-deploy migrations, or raises :class:`AmbiguousPlan`. Use one class for a whole command."""

    class PostDeployExecutor(base):
        has_planned = False

        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            plan: DjangoPlan = super().migration_plan(targets, clean_start=clean_start)
            if clean_start or not plan:
                return plan
            early = _pre_deploy_part(self.connection, self.loader, plan)
            late = [step for step in plan if step not in early]
            _refuse_earlier(self.loader.graph, early, late)
            if early and not PostDeployExecutor.has_planned:
                say(f"left for --pre-deploy: {', '.join(str(migration) for migration, _ in early)}")
            PostDeployExecutor.has_planned = True
            return late

    return PostDeployExecutor


def _pre_deploy_part(connection: Any, loader: Any, plan: DjangoPlan) -> DjangoPlan:
    names = [str(migration) for migration, _ in plan]
    is_revert = any(backward for _, backward in plan)
    stages: Dict[str, str] = dict(zip(names, step_stages(connection, plan))) if is_revert else pending_stages(connection, loader)
    if unknown := [name for name in names if stages.get(name) == UNKNOWN]:
        raise AmbiguousPlan(
            f"the post-deploy migrations cannot be determined; nothing was applied\ndetail: {unknown[0]} has no stage.\n"
            "hint: To see how to choose one, run migrate --pre-deploy --plan. If no old code is running, run migrate without --post-deploy."
        )
    return [step for step in plan if stages.get(str(step[0])) == PRE_DEPLOY]


def _refuse_earlier(graph: Any, early: DjangoPlan, late: DjangoPlan) -> None:
    """A pre-deploy migration may stay pending only if it must follow a post-deploy one, and so belongs to a later release."""

    def needs(step: Any) -> List[Any]:
        migration, backward = step
        walk = graph.backwards_plan if backward else graph.forwards_plan
        return [graph.nodes[key] for key in walk((migration.app_label, migration.name))]

    for step in early if late else ():
        blocked = [later for later in late if step[0] in needs(later)]
        if blocked or not any(migration in needs(step) for migration, _ in late):
            raise AmbiguousPlan(
                f"post-deploy migration {(blocked or late)[0][0]} cannot run while the pre-deploy migration {step[0]} is pending; nothing "
                "was applied\nhint: Run migrate --pre-deploy, deploy the release, and then rerun this command."
            )
