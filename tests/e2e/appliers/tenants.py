"""The scenes, changes and conditions of the rows in which each tenant has a schema."""

from collections.abc import Iterator
from contextlib import contextmanager

from ..support.processes import wait_until
from ..support.site import syzygy
from .changes import Change
from .scene import Scene
from .tools import Options

TENANTS = ("acme", "birch", "cedar")


class TenantScene(Scene):
    def _populate(self) -> None:
        for tenant in TENANTS:
            self.execute(f"SET ROLE {self.owner}; CREATE SCHEMA {tenant}")
            _list(self, tenant)
        catch_up = self.tool.start(Options())
        assert catch_up.wait() == 0, catch_up.output()
        self.execute(";".join(f"INSERT INTO {tenant}.orders VALUES (1, 'personal')" for tenant in TENANTS))


def _list(scene: Scene, tenant: str) -> None:
    scene.execute(f"INSERT INTO customers_customer (schema_name) VALUES ('{tenant}')")


def _unlist(scene: Scene, tenant: str) -> None:
    scene.execute(f"DELETE FROM customers_customer WHERE schema_name = '{tenant}'")


# ---- changes


def _change(sql: str, proof: str) -> Change:
    """`proof` is a condition on the schema `n`, which must hold for every listed tenant that has one."""
    everywhere = f"(SELECT bool_and({proof}) FROM customers_customer JOIN pg_namespace n ON nspname = schema_name)"
    return Change(f"-- syzygy:stage pre_deploy\n{sql}", f"migrations.RunSQL({sql!r})", everywhere)


def _has_column(name: str) -> str:
    return f"EXISTS (SELECT FROM pg_attribute WHERE attrelid = (nspname || '.orders')::regclass AND attname = '{name}')"


def _tested(restriction: str) -> Change:
    search = f"SELECT FROM information_schema.columns WHERE table_name = 'orders' AND column_name = 'label'{restriction}"
    return _change(f"DO $$ BEGIN IF NOT EXISTS ({search}) THEN ALTER TABLE orders ADD label text; END IF; END $$;", _has_column("label"))


COLUMN = _change("ALTER TABLE orders ADD label text;", _has_column("label"))
DROP = _change("ALTER TABLE orders DROP note;", f"NOT {_has_column('note')}")
TEST_BY_NAME = _tested("")
TEST_IN_OWN_SCHEMA = _tested(" AND table_schema = current_schema()")
FIXED_PATH = _change(
    "CREATE FUNCTION tidy() RETURNS void LANGUAGE plpgsql SET search_path = public AS 'BEGIN DELETE FROM orders; END';",
    "EXISTS (SELECT FROM pg_proc WHERE pronamespace = n.oid AND proconfig::text ~ nspname)",
)


# ---- conditions


def refused_for_a_marker(scene: Scene) -> None:
    code = scene.run()
    if scene.tool.is_syzygy:
        assert code == 65 and "-- syzygy:allow-shared" in scene.said()
        assert not scene.administer(
            "SELECT 1 FROM pg_proc WHERE proname = 'tidy' UNION SELECT 1 FROM pg_attribute WHERE attname = 'label' AND attrelid > 16383"
        )


def listed_before_the_release(scene: Scene) -> None:
    _list(scene, "dune")
    scene.run()
    assert "dune" in scene.said() or not scene.tool.is_syzygy


def listed_after_the_release(scene: Scene) -> None:
    assert scene.run() == 0
    listed_before_the_release(scene)


@contextmanager
def _waiting_in(scene: Scene, tenant: str) -> Iterator[int]:
    """Starts a run, which a report holds up in that tenant. Yields the report's pid."""
    with scene.connect() as report, report.transaction():
        report.execute(f"SELECT FROM {tenant}.orders".encode())
        scene.start()
        scene.until_waiting()
        yield report.info.backend_pid


def deleted_during_the_release(scene: Scene) -> None:
    with _waiting_in(scene, "acme"):
        _unlist(scene, "birch")
        scene.execute("DROP SCHEMA birch CASCADE")


def lock_wait_in_a_release(scene: Scene) -> None:
    with _waiting_in(scene, "birch") as pid:
        scene.request("SELECT FROM birch.orders")

        def is_shown() -> bool:
            shown = syzygy("status", "--daemon", scene.daemon.grpc, "--target", scene.database).out.lower()
            return f"session {pid}" in shown and "tenant birch" in shown and ": running" not in shown

        wait_until("status names the tenant and its blocker", lambda: not scene.tool.is_syzygy or is_shown())


def lock_wait_while_catching_up(scene: Scene) -> None:
    """The lead has nothing pending, so there is no round."""
    _unlist(scene, "birch")
    assert scene.run() == 0
    _list(scene, "birch")
    lock_wait_in_a_release(scene)


def deleted_after_a_drop(scene: Scene) -> None:
    """One tenant loses its schema, and one only its row."""
    copies = "FROM pg_description WHERE description LIKE 'syzygy:copy%'"
    assert scene.run() == 0
    _unlist(scene, "birch")
    _unlist(scene, "cedar")
    scene.execute("DROP SCHEMA birch CASCADE")
    assert scene.run() == 0
    assert scene.administer(f"SELECT count(*) {copies}") == [len(TENANTS) * scene.tool.is_syzygy]
    expired = r"""regexp_replace(description, '"expires_at": *[0-9.]+', '"expires_at": 1')"""
    scene.administer(f"UPDATE pg_description SET description = {expired} WHERE objoid IN (SELECT objoid {copies})")
    scene.run()
    assert scene.administer(f"SELECT count(*) {copies}") == [0]
