"""The kinds of change, each as often as it is generated."""

from . import changes, data_changes, table_copies
from .changes import Kind

SOUND: tuple[Kind, ...] = (
    *(changes.removal, changes.renamed_column, changes.renamed_table),
    *(changes.move_by_split, changes.move_by_triggers, changes.move_in_two_releases),
    *(table_copies.archive, data_changes.constant_fill),
)
CARELESS: tuple[Kind, ...] = (
    *(changes.replacement, changes.recreation, changes.copy_by_firing, changes.careless_split, changes.backward_trigger),
    *(changes.copy_in_earlier_release, changes.ended_copy, changes.merged_together),
    *(changes.copy_once, changes.flawed_triggers) * 2,
    *(table_copies.careless_archive, table_copies.rebuild),
    *(data_changes.conversion, data_changes.data_change, data_changes.deployed_in_parts),
)
COMPANIONS: tuple[Kind, ...] = (*(changes.addition, changes.removal) * 2, changes.renamed_column, changes.move_by_split)
KINDS = SOUND + CARELESS


def kind_of(number: int) -> Kind:
    return KINDS[number % len(KINDS)]
