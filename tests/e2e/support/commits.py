"""Observes a database at the commit of every step that `syzygy migrate` applies, including the first, at which `--to` cannot stop.

A deferred trigger on Syzygy's history evaluates an expression as the last action of the transaction that records the step. It sees what
other sessions will see next, and its result is rolled back if the step is.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg

_INSTALL = """
CREATE TABLE syzygy.observed (position serial, value jsonb);
CREATE FUNCTION syzygy.observe() RETURNS trigger LANGUAGE plpgsql AS $observe$
BEGIN
  INSERT INTO syzygy.observed (value) VALUES (({expression}));
  RETURN NULL;
END $observe$;
CREATE CONSTRAINT TRIGGER observe AFTER INSERT ON syzygy.history INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION syzygy.observe();
ALTER TABLE syzygy.history ENABLE ALWAYS TRIGGER observe"""


@contextmanager
def observing_commits(url: str, expression: str) -> Iterator[list[Any]]:
    """After the block, the list has the value of the jsonb `expression` for each step. Syzygy must have migrated the database before."""
    values: list[Any] = []
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute(_INSTALL.replace("{expression}", expression).encode())
        try:
            yield values
            values += [value for (value,) in connection.execute("SELECT value FROM syzygy.observed ORDER BY position")]
        finally:
            connection.execute("DROP FUNCTION syzygy.observe() CASCADE; DROP TABLE syzygy.observed")
