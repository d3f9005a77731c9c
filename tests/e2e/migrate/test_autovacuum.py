"""Autovacuum yields to every kind of lock that `migrate` needs, including those that no statement's text shows."""

from ..support.processes import BOUND, wait_until
from ..support.project import ProjectTest

# A vacuum of a few hundred pages then takes minutes, as that of a large table does.
SLOW = "autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1"
ROWS = "SELECT generate_series(1, 60000) AS id"
ORDERS = f"CREATE TABLE orders (id int) WITH ({SLOW}); INSERT INTO orders {ROWS};"
VACUUMS = "SELECT pid FROM pg_stat_progress_vacuum WHERE datname = current_database() AND relid IN ({})"


class Autovacuum(ProjectTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.postgres.vacuum_often()

    def vacuuming(self, tables, relations="'orders'::regclass", by_administrator=""):
        """A project whose first migration creates the tables, while a worker is busy with one of the relations."""
        project = self.project(True, m0001_tables=tables)
        self.addCleanup(self.postgres.drop_database, project.site.database.rsplit("/", 1)[1])
        self.ends(0, project.run("migrate", "--local"))
        if by_administrator:
            project.administer(by_administrator)
        wait_until("autovacuum is at work", lambda: project.administer(VACUUMS.format(relations)))
        return project

    def applies(self, project, change, *flags):
        project.site.write(m0002_change=f"-- syzygy:stage post_deploy\n{change}")
        self.ends(0, project.run("migrate", "--local", "--lock-patience", f"{BOUND / 2:g}s", *flags), "applied 0002")

    def test_a_deadlock_timeout_above_the_default_is_outwaited(self):
        project = self.vacuuming(ORDERS)
        project.administer(f"ALTER DATABASE {project.sql('SELECT current_database()')[0][0]} SET deadlock_timeout = '3s'")
        self.applies(project, "ALTER TABLE orders ADD COLUMN note text;")

    def test_a_lock_that_blocks_no_query(self):
        self.applies(self.vacuuming(ORDERS), "COMMENT ON TABLE orders IS 'Paid and unpaid';")

    def test_dynamic_sql_with_a_short_lock_timeout(self):
        change = "DO $$ BEGIN EXECUTE format('ALTER TABLE %I ADD COLUMN note text', 'orders'); END $$;"
        self.applies(self.vacuuming(ORDERS), change, "--lock-timeout", "200ms")

    def test_a_statement_outside_a_transaction(self):
        self.applies(self.vacuuming(ORDERS), "-- syzygy:no-transaction\nANALYZE orders;")

    def test_a_materialized_view(self):
        project = self.vacuuming(f"CREATE MATERIALIZED VIEW orders WITH ({SLOW}) AS {ROWS};")
        self.applies(project, "REFRESH MATERIALIZED VIEW orders;")
        self.assertEqual(len(project.sql("SELECT unnest(reloptions) FROM pg_class WHERE relname = 'orders'")), 2)

    def test_the_toast_table_of_a_dropped_table(self):
        tables = f"""CREATE TABLE orders (scan text) WITH ({SLOW.replace("autovacuum", "toast.autovacuum")});
            ALTER TABLE orders ALTER scan SET STORAGE EXTERNAL;
            INSERT INTO orders SELECT repeat('x', 20000) FROM generate_series(1, 200);"""
        project = self.vacuuming(tables, "SELECT reltoastrelid FROM pg_class WHERE relname = 'orders'")
        self.applies(project, "-- syzygy:ignore dropped-data because this is a test\nDROP TABLE orders;")

    def test_more_partitions_than_workers(self):
        partition = "CREATE TABLE orders_{0} PARTITION OF orders FOR VALUES WITH (MODULUS 6, REMAINDER {0}) WITH (" + SLOW + ");"
        tables = "CREATE TABLE orders (id int) PARTITION BY HASH (id);" + "".join(map(partition.format, range(6)))
        project = self.vacuuming(f"{tables} INSERT INTO orders {ROWS};", "SELECT relid FROM pg_partition_tree('orders')")
        self.applies(project, "ALTER TABLE orders ADD COLUMN note text;")

    def test_a_referenced_table_that_the_role_may_not_lock(self):
        of_another_role = f"{ORDERS} ALTER TABLE orders ADD PRIMARY KEY (id); GRANT REFERENCES ON orders TO PUBLIC"
        project = self.vacuuming("CREATE TABLE lines (order_id int);", by_administrator=of_another_role)
        self.applies(project, "ALTER TABLE lines ADD FOREIGN KEY (order_id) REFERENCES orders NOT VALID;")
