"""No restore destroys what the application has written since."""

import re
import signal
from concurrent.futures import ThreadPoolExecutor

from ..support.processes import wait_until
from .case import POST, DroppedTest

ROWS = 3000
MEMBERS = f"""CREATE TYPE plan AS ENUM ('free', 'paid', 'gold');
CREATE TABLE members (id int PRIMARY KEY, plan plan); INSERT INTO members SELECT i, 'paid' FROM generate_series(1, {ROWS}) i;"""
INTO = ("members.plan", "--into-existing")


class LaterWrites(DroppedTest):
    def setUp(self):
        super().setUp()
        self.migrate(MEMBERS)

    def drop_and_add_again(self):
        self.migrate("ALTER TABLE members DROP plan;")
        self.sql("ALTER TABLE members ADD plan plan")

    def plans(self):
        return dict(self.sql("SELECT plan::text, count(*) FROM members GROUP BY 1"))

    def test_a_repeated_restore_of_a_column_changes_nothing(self):
        self.drop_and_add_again()
        for flags in (), ("--overwrite",):
            self.restore(*INTO, *flags)
            self.assertEqual(self.plans(), {"paid": ROWS})
            self.sql("UPDATE members SET plan = NULL WHERE id = 7")
            self.restore(*INTO, *flags, said=["has been restored already"])
            self.assertEqual(self.plans(), {"paid": ROWS - 1, None: 1})

    def test_a_repeated_restore_of_a_table_brings_back_no_deleted_row(self):
        self.migrate(POST + "TRUNCATE members;")
        self.restore("members", "--into-existing")
        self.sql("DELETE FROM members WHERE id = 7")
        self.restore("members", "--into-existing", said=["has been restored already"])
        self.assertEqual(self.plans(), {"paid": ROWS - 1})

    def test_overwrite_keeps_what_it_replaces_across_a_kill_and_beside_a_writer(self):
        self.drop_and_add_again()
        self.sql("UPDATE members SET plan = 'free' WHERE id % 2 = 0")
        self.restore(*INTO, "--overwrite", code=-signal.SIGKILL, SYZYGY_KILL_AT="restore.advanced:3")
        with self.postgres.connect(self.database, self.owner) as writer, ThreadPoolExecutor() as pool:
            with writer.transaction():
                writer.execute(f"UPDATE members SET plan = 'gold' WHERE id = {ROWS}")
                run = pool.submit(self.restore, *INTO, "--overwrite", said=[f"kept in a copy: {ROWS}."])
                wait_until("the restore reaches that row", lambda: self.sql("SELECT 1 FROM pg_locks WHERE NOT granted"))
            ended = run.result()
        self.assertEqual(self.plans(), {"paid": ROWS})

        self.ends(0, self.run_cli("migrate", "--local"))
        self.ends(0, self.app.shell(re.search("run: (syzygy dropped restore .*)", ended.out)[1]))
        self.assertEqual(self.plans(), {None: ROWS // 2, "free": ROWS // 2 - 1, "gold": 1})
