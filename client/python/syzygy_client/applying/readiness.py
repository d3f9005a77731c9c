"""``migrate --check``. Teams use it as a probe, and a post-deploy migration waits for the instances that run the probe."""

import sys
from typing import Any, Callable, Dict, Optional

from django.core.management.base import OutputWrapper

from ..analysis.stage import config as stage_config
from ..settings import RoundSettings
from .migrating import STAGED, is_pre_deploy, pre_deploy_options
from .pre_deploy import AmbiguousPlan

IS_PART_OF_CHECK = "is_part_of_check"  # an option of the runs that `check_pending` starts
_ASK_ABOUT_ALL = ("post_deploy", "deployed", "vote", "ignore_gate", "plan", "prune", "migration_name")


def check_pending(
    run: Callable[[Dict[str, Any]], object], options: Dict[str, Any], rounds: Optional[RoundSettings], stderr: OutputWrapper
) -> None:
    """Exits 1, as Django does, unless the project has regions and the release can run. `run` runs the command with the given options."""

    def say(text: str) -> None:
        stderr.write(f"syzygy: {text}")

    def passes(**changes: Any) -> bool:
        try:
            run({**options, "post_deploy": False, IS_PART_OF_CHECK: True, **changes})
        except SystemExit as ended:
            if ended.code != 1:
                raise
            return False
        return True

    if passes():
        return
    has_stages = rounds is not None or STAGED or stage_config.enabled()
    if not has_stages or is_pre_deploy(options) or any(map(options.get, _ASK_ABOUT_ALL)):
        sys.exit(1)
    try:
        can_run = passes(**pre_deploy_options(), skip_checks=True, judges_release=False)
    except AmbiguousPlan:
        say("migrations are pending, and their stages cannot be determined. For the reason, add --pre-deploy")
        sys.exit(1)
    if can_run and rounds and rounds.regions:
        return say("only post-deploy migrations are pending, so this release can run. To fail for them too, add --post-deploy")
    if can_run:
        say("only post-deploy migrations are pending. To ask whether this release can run, as a probe must, add --pre-deploy")
    sys.exit(1)
