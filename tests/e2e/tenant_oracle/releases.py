"""The releases of an application with one table. Each after the first has steps in both stages."""

import random
from dataclasses import dataclass
from enum import Enum

OLD_ROWS = 60  # a backfill changes only these, so that its result does not depend on the time of an insert
BATCH_ROWS = 20
BONUS = 1_000_000  # what a backfill adds to `points`; a request adds 1


class Change(Enum):
    RENAME = "rename"
    DROP = "drop"
    BACKFILL = "backfill"
    BACKGROUND = "background backfill"


@dataclass(frozen=True)
class Release:
    number: int
    columns: dict[str, str]  # the name that its code uses, by the column's first name
    migrations: dict[str, str]  # the new ones, by ID
    change: Change | None = None
    pre_steps: tuple[str, ...] = ()
    post_steps: tuple[str, ...] = ()
    old_column: str = ""  # the name that it takes away

    @property
    def name(self) -> str:
        return f"v{self.number}"

    @property
    def has_backfill(self) -> bool:
        return self.change in (Change.BACKFILL, Change.BACKGROUND)


def first_release(columns: int) -> Release:
    names = [f"field{number}" for number in range(columns)]
    table = f"CREATE TABLE users (id int PRIMARY KEY, points int NOT NULL, {', '.join(f'{name} text' for name in names)});"
    return Release(1, {name: name for name in names}, {"0010": table}, pre_steps=("0010",))


def next_release(base: Release, change: Change, rng: random.Random) -> Release:
    number = base.number + 1
    first, second = f"{number:03}0", f"{number:03}1"
    columns = dict(base.columns)
    field, old = rng.choice(sorted(columns.items()))
    match change:
        case Change.RENAME:
            columns[field] = f"{field}_v{number}"
            rename = f"ALTER TABLE users RENAME COLUMN {old} TO {columns[field]};"
            return Release(number, columns, {first: rename}, change, (first, f"{first}+step2"), (f"{first}+step3", f"{first}+step4"), old)
        case Change.DROP:
            del columns[field]
            index = f"CREATE INDEX users_v{number} ON users (points) WHERE id > {number};\n-- syzygy:down\nDROP INDEX users_v{number};"
            drop = f"ALTER TABLE users DROP COLUMN {old};\n-- syzygy:down\nALTER TABLE users ADD COLUMN {old} text;"
            return Release(number, columns, {first: index, second: drop}, change, (first,), (second,), old)
        case Change.BACKFILL | Change.BACKGROUND:
            added = f"added{number}"
            columns[added] = added
            marker = "-- syzygy:backfill" + (" background" if change is Change.BACKGROUND else "")
            migrations = {
                first: f"ALTER TABLE users ADD COLUMN {added} text;\n-- syzygy:down\nALTER TABLE users DROP COLUMN {added};",
                second: f"{marker}\nUPDATE users SET points = points + {BONUS} WHERE id <= {OLD_ROWS};",
            }
            return Release(number, columns, migrations, change, (first,), (second,))
