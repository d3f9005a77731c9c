"""Statements to backfill with. In each, {table} is the table's name, and {first} and {key} are the first and last column of its key.

None gives the same result if it is applied twice to a row, except for the DELETEs.
"""

from random import Random

# A backfill must accept these.
_EVERYDAY = (
    "UPDATE {table} SET n = n + 1;",
    "UPDATE {table} SET n = n + 1",
    "update {table} set n = n + 1 where grp = 1 or note is null;",
    "UPDATE {table} SET n = n + 1 WHERE grp = 1 OR grp = 2 -- or 3\n;",
    "UPDATE {table} SET n = n + 1 -- WHERE false",
    "UPDATE {table} /* WHERE */ SET n = n * 2 + 1, note = coalesce(note, '') || ' WHERE ; $1 ?1 %s {{}} '''; -- done\n",
    "UPDATE {table} AS t SET n = t.n + 1 WHERE t.grp IS DISTINCT FROM 2;",
    "UPDATE {table} SET (n, grp) = (grp, n + 1) WHERE NOT n BETWEEN 1 AND 2;",
    "UPDATE {table} SET n = n + 1 WHERE {key} IS NOT NULL AND tag % 50 = 7;",
    "UPDATE {table} SET n = n + 1 WHERE 1 = 0;",
    "UPDATE {table} SET n = n + (SELECT rate FROM rates WHERE rate_grp = grp);",
    "UPDATE {table} SET n = n + 1 WHERE grp IN (SELECT rate_grp FROM rates WHERE rate > 0);",
    "UPDATE {table} SET n = CASE WHEN note IS DISTINCT FROM 'new' THEN n + 1 ELSE n - 1 END;",
    "DELETE FROM {table};",
    "DELETE FROM {table} WHERE grp = 1 OR n > 2;",
    "DELETE FROM {table} AS t WHERE NOT EXISTS (SELECT 1 FROM rates WHERE rate_grp = t.grp);",
)
_TOTALS = "(SELECT owner, sum(amount) AS total FROM details GROUP BY owner) AS s"
_EVERYDAY_ON_POSTGRES = (
    "UPDATE {table} AS t SET n = n + total FROM " + _TOTALS + " WHERE s.owner = t.{first};",
    "UPDATE {table} SET n = n + total FROM " + _TOTALS + " WHERE grp <> 1 AND {first} = owner;",
    "UPDATE {table} AS t SET n = n + 1 FROM " + _TOTALS + " WHERE s.owner = t.{first} OR total % 7 = grp;",
    "UPDATE {table} AS t SET n = n + 1 FROM details AS d WHERE t.{first} = d.owner AND amount % 2 = 0;",
    "UPDATE {table} AS t SET n = n + 1 FROM details AS d WHERE NOT (t.{first} = d.owner) AND amount = tag + 1;",
    "DELETE FROM {table} AS t USING details WHERE owner = t.{first} AND amount % 3 = 0;",
    "UPDATE {table} SET n = n + 1 + length(pg_sleep(CASE WHEN tag % 50 = 7 THEN 0.15 ELSE 0 END)::text);",
)
# A backfill may refuse these. Batches would change the meaning of most.
_UNUSUAL = (
    "UPDATE {table} SET n = n + rate FROM rates WHERE rate_grp = grp OR rate_grp = grp + 100;",
    "UPDATE {table} SET n = n + 1 FROM (SELECT 1 AS {key}) AS other;",
    "UPDATE {table} SET n = n + 1 WHERE grp = 1 OR grp = 2 RETURNING n;",
    "WITH cheap AS (SELECT rate_grp FROM rates WHERE rate < 15) UPDATE {table} SET n = n + 1 WHERE grp IN (SELECT * FROM cheap);",
    "UPDATE {table} SET n = n + (SELECT max(n) FROM {table});",
    "UPDATE {table} SET n = n + (SELECT total FROM totals);",
    "UPDATE {table} AS t SET n = other.n + 1 FROM {table} AS other WHERE other.tag = t.tag - 1;",
    "WITH top AS (SELECT tag FROM {table} ORDER BY n, tag LIMIT 9) UPDATE {table} SET n = n + 9 WHERE tag IN (SELECT tag FROM top);",
    "DELETE FROM {table} WHERE tag IN (SELECT min(tag) FROM {table} GROUP BY grp);",
    "UPDATE {table} SET n = n + 1, {key} = {key} + 1000;",
    "UPDATE {table} SET (n, {key}) = (n + 1, {key} || 'z');",
    "UPDATE {table} SET n = n + 1; UPDATE {table} SET n = n * 2;",
)
_UNUSUAL_ON_POSTGRES = (
    "UPDATE ONLY {table} SET n = n + 1;",
    "UPDATE public.{table} SET n = n + 1, note = $x$ ' WHERE $x$ WHERE {table}.grp = 1;",
    "UPDATE {table} SET n = n + total();",
    "UPDATE {table} SET n = n + (SELECT count(*) FROM public.{table} WHERE n < 3);",
    "UPDATE {table} SET n = n + 100 / (tag - 30);",
    "DELETE FROM {table} USING rates WHERE rate_grp = grp AND rate > 0;",
    "WITH used AS (UPDATE rates SET rate = rate + 1 RETURNING rate_grp) UPDATE {table} SET n = n + 1 WHERE grp IN (TABLE used);",
)
_UNUSUAL_ON_SQLITE = (
    "UPDATE OR IGNORE main.{table} SET n = n + 1 WHERE grp = 1;",
    "UPDATE {table} NOT INDEXED SET [n] = `n` + 1;",
    "UPDATE {table} SET n = n + 1, _rowid_ = _rowid_ + 100 WHERE _rowid_ BETWEEN -100 AND 100;",
    "UPDATE {table} SET n = n + 1 ORDER BY tag LIMIT 5;",
    "DELETE FROM {table} WHERE n > 0 ORDER BY tag LIMIT 5;",
)


# Migrations that arrive while a backfill is queued. Whether they may overtake it depends on its statement and its table.
LATER_MIGRATIONS = (
    "UPDATE rates SET rate = rate + 100;",
    "DELETE FROM details WHERE amount % 2 = 0;",
    "DROP TABLE details;",
    "CREATE TABLE snapshot AS SELECT tag, n FROM {table};",
    "CREATE TABLE snapshot AS SELECT total FROM totals;",
    "UPDATE {table} SET grp = 1 WHERE tag % 2 = 0;",
    "ALTER TABLE {table} ADD COLUMN extra int;",
    "ALTER TABLE {table} DROP COLUMN note;",
    "ALTER TABLE {table} RENAME COLUMN grp TO kind;",
)


def generate_statement(random: Random, on_postgres: bool) -> tuple[str, bool]:
    """A template, and whether a backfill must accept it."""
    if random.random() < 0.7:
        return random.choice(_EVERYDAY + (_EVERYDAY_ON_POSTGRES if on_postgres else ())), True
    return random.choice(_UNUSUAL + (_UNUSUAL_ON_POSTGRES if on_postgres else _UNUSUAL_ON_SQLITE)), False
