"""The losses that are read from SQL."""

import unittest

from syzygy_client.analysis.sql.drops import Reader


def losses(sql):
    reader = Reader()
    reader.read(sql)
    return reader.losses


def loss(kind, name, part="", **more):
    return {"kind": kind, "name": name, **({"part": part} if part else {}), **more}


class ReaderTest(unittest.TestCase):
    def test_drops_and_truncations(self):
        self.assertEqual(
            losses('drop table if exists A, "S"."b""c" cascade; TRUNCATE ONLY t, u RESTART IDENTITY; DROP DOMAIN d'),
            [
                loss("drop", "a", cascade=True),
                loss("drop", 'b"c', schema="S", cascade=True),
                loss("truncate", "t", only=True),
                loss("truncate", "u"),
                loss("drop", "d", **{"class": "type"}),
            ],
        )

    def test_objects_have_their_earlier_names(self):
        renames = "ALTER TABLE t RENAME a TO b; ALTER TABLE t RENAME TO u; ALTER TABLE u SET SCHEMA s; "
        self.assertEqual(losses(renames + "ALTER TABLE s.u DROP b, DROP COLUMN a; DROP TABLE t"), [loss("drop", "t", "a")])

    def test_casts_and_computed_values(self):
        self.assertEqual(
            losses(
                'ALTER TABLE t ALTER a TYPE DECIMAL (5, 2) USING "a"::int, ALTER b TYPE text COLLATE "C", ALTER c TYPE int USING c::int + 1'
            ),
            [
                loss("convert", "t", "a", types=["integer", "numeric(5, 2)"]),
                loss("convert", "t", "b", types=["text"]),
                loss("convert", "t", "c"),
            ],
        )

    def test_changed_keys_and_the_search_path(self):
        self.assertEqual(
            losses("UPDATE t SET id = f(a, b), n = 1; SET search_path TO 'x', y; ALTER TABLE t DROP CONSTRAINT k"),
            [loss("rekey", "t", "id"), loss("rekey", "t", "n"), loss("rekey", "t", "k", path=("x", "y"))],
        )

    def test_other_text_loses_nothing(self):
        self.assertEqual(losses("SELECT 'DROP TABLE t'; -- TRUNCATE t\nALTER TABLE t ALTER a DROP DEFAULT, ADD b int; DROP INDEX i"), [])
