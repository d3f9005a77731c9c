"""Only a local run on an empty database waits for the disk once, instead of after every migration."""

import unittest

from ..support.project import ProjectTest

# The transaction that makes a step durable writes a row of syzygy.begun. This notes how many steps were applied by then.
OBSERVER = """-- syzygy:stage pre_deploy
CREATE TABLE flushes (applied bigint);
CREATE FUNCTION note_flush() RETURNS trigger LANGUAGE plpgsql AS
  'BEGIN INSERT INTO public.flushes SELECT count(*) FROM syzygy.history; RETURN NULL; END';
CREATE TRIGGER note_flush AFTER INSERT ON syzygy.begun FOR EACH ROW WHEN (NEW.key LIKE 'flush %') EXECUTE FUNCTION note_flush();
"""


class Flushes(ProjectTest):
    def setUp(self):
        super().setUp()
        self.shop = self.project(True, m0001_observer=OBSERVER, m0002_a="CREATE TABLE a ();", m0003_b="CREATE TABLE b ();")

    def flushed_after(self, *flags):
        self.ends(0, self.shop.run("migrate", *flags))
        return {applied for (applied,) in self.shop.sql("TABLE flushes")}

    def test_a_new_local_database_is_durable_at_the_end(self):
        self.assertEqual(self.flushed_after("--local"), {3})

    def test_each_step_is_durable_in_a_database_with_a_table(self):
        self.assertEqual(self.flushed_after("--local", "--to", "0001"), {1})
        self.assertEqual(self.flushed_after("--local"), {1, 2, 3})

    def test_each_step_of_a_deployment_is_durable(self):
        self.assertEqual(self.flushed_after(*self.shop.coordination()), {1, 2, 3})


if __name__ == "__main__":
    unittest.main()
