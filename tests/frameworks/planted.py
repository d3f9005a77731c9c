"""Faults that Syzygy could have, and that the suite must notice. Each spoils what the real program has written or applied."""

import shlex
from dataclasses import dataclass

FRAMEWORK = "rails"


@dataclass(frozen=True)
class Sabotage:
    """Shell scripts that run in a release's directory. Clients send requests during the last two."""

    after_build: str = ""
    after_pre_deploy: str = ""
    after_post_deploy: str = ""


@dataclass(frozen=True)
class Fault:
    name: str
    title: str
    change: str  # the only one that is shipped
    symptom: str  # a regular expression for a problem of the cell; to fail for another reason is not to notice the fault
    sabotage: Sabotage


def _psql(sql: str) -> str:
    return f'psql -X "$DATABASE_URL" -c {shlex.quote(sql)}'


_DISCARD_UPDATES = """DO $$ BEGIN
    EXECUTE replace(pg_get_functiondef('syzygy_users_full_name_sync'::regproc),
        'NEW.name := NEW.full_name;', 'IF TG_OP = ''INSERT'' THEN NEW.name := NEW.full_name; END IF;');
END $$"""

FAULTS = (
    Fault(
        "trigger",
        "The trigger discards updates of the new name",
        "rename",
        r"^row \d+ of users has full_name",
        Sabotage(after_pre_deploy=_psql(_DISCARD_UPDATES)),
    ),
    Fault(
        "initializer",
        "Rails's initializer is missing",
        "drop",
        r"^\d+ x .*karma.* does not exist",
        Sabotage(after_build="rm config/initializers/syzygy_columns.rb"),
    ),
    Fault(
        "default",
        "The new default is undone",
        "default",
        r"^the schema lacks .*DEFAULT 'plus'",
        Sabotage(after_post_deploy=_psql("ALTER TABLE users ALTER tier SET DEFAULT 'basic'")),
    ),
    Fault(
        "index",
        "The new index is dropped",
        "constraints",
        r"^the schema lacks CREATE INDEX",
        Sabotage(after_post_deploy=_psql("DROP INDEX index_orders_on_quantity")),
    ),
    Fault(
        "lock",
        "The table is locked for 15 seconds",
        "constraints",
        r"^\d+ x .*lock timeout",
        Sabotage(after_pre_deploy=_psql("BEGIN; LOCK orders; SELECT pg_sleep(15); COMMIT")),
    ),
    Fault(
        "batches",
        "The backfill skips IDs above 1,000",
        "backfill",
        r"^row 2\d{3} of orders has points = None",
        Sabotage(after_build="""sed -i 's/"points" IS NULL/& AND id <= 1000/' sql-migrations/*.sql"""),
    ),
)
