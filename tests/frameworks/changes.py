"""The first schema, and the changes in the order in which they ship. Each has its own columns, so any selection of them can run."""

from dataclasses import replace

from .release import Change, Detour, Migration, Release
from .schema import (
    UPSERT_KEY,
    AddCheck,
    AddColumn,
    AddForeignKey,
    AddIndex,
    AddLabel,
    Column,
    CreateTable,
    DropColumn,
    EditModel,
    Expression,
    Fill,
    Loop,
    Program,
    RenameColumn,
    RenameTable,
    SetDefault,
    SetNotNull,
    Sql,
    Table,
    Widen,
    WidenKey,
)
from .seeds import PERMANENT_IDS

_ROLES = ("member", "admin")
_NOTES = ("gift", "fragile", "urgent", "bulky")
_USERS = (
    Column("name", "text", default="anonymous"),
    Column("email", "text"),
    Column("fax", "text"),
    Column("city", "text", null=True),
    Column("karma", "integer"),
    Column("visits", "integer", null=True),
    Column("logins", "integer", null=True),
    Column("tier", "text", default="basic", choices=("basic", "plus", "gold")),
    Column("role", "enum", labels=_ROLES),
)
_ORDERS = (
    Column("user_id", "bigint", choices=PERMANENT_IDS),
    Column("buyer_id", "bigint", null=True, choices=PERMANENT_IDS),
    Column("note", "text", null=True, choices=_NOTES),
    Column("price", "numeric", null=True),
    Column("quantity", "integer"),
    Column("cents", "integer", null=True),
    Column("points", "integer", null=True),
    Column("bonus", "integer", null=True),
)
_TICKETS = (
    Column("subject", "text"),
    Column("queue", "text", null=True, choices=("sales",)),
    Column("channel", "enum", labels=("mail", "telex")),
    Column("state", "text", null=True, choices=("open", "closed", "new")),
    Column("priority", "text", null=True, choices=("high", "low", "normal")),
)
_IN_EVERY_ENTITY = (Column(UPSERT_KEY, "text"), Column("lock_version", "version"), Column("updated_at", "timestamp"))


def _entity(name: str, columns: tuple[Column, ...], id_type: str = "bigint") -> CreateTable:
    return CreateTable(Table(f"{name}s", name.title(), name, columns + _IN_EVERY_ENTITY, id_type, unique=(UPSERT_KEY,)))


FIRST_RELEASE = Release([Migration(_entity("user", _USERS), _entity("order", _ORDERS), _entity("ticket", _TICKETS, "integer"))])


def _add_required() -> Change:
    migration = Migration(AddColumn("users", Column("plan", "text")))
    release = Release([migration], answers=["--default \"plan='free'\""], existing={"plan": "free"}, omitted={"plan": {"free"}})
    return Change("add-required", "Add a required column", "user", [release])


def _compute() -> Change:
    migration = Migration(
        AddColumn("users", Column("handle", "text", null=True, holds="email", encode=str.upper)),
        Fill("users", "handle", Expression("upper(email)", "models.functions.Upper('email')")),
        SetNotNull("users", "handle"),
    )
    return Change("compute", "Compute it from other columns", "user", [Release([migration], answers=["--fill follow"])])


def _constant_fill() -> Change:
    migration = Migration(AddColumn("users", Column("notified", "boolean", null=True)), Fill("users", "notified", False))
    release = Release([migration], answers=["--stage pre_deploy"], existing={"notified": False}, omitted={"notified": {False, None}})
    return Change("constant-fill", "Fill a new column with a constant", "user", [release])


def _require() -> Change:
    migration = Migration(Fill("orders", "cents", 0, only_nulls=True), SetNotNull("orders", "cents"))
    release = Release([migration], answers=["--stage post_deploy"], replaced={"cents": (None, 0)})
    no_nulls = Release(code=[EditModel("orders", "cents", {"choices": tuple(range(1, 100))})])
    detour = Detour("Two releases", "null-in-required-column", [no_nulls, replace(release, answers=["ignore null-in-required-column"])])
    return Change("require", "Require an existing column", "order", [release], detour)


def _default() -> Change:
    release = Release([Migration(SetDefault("users", "tier", "plus"))], omitted={"tier": {"basic", "plus"}})
    return Change("default", "Change a default", "user", [release])


def _enum_value() -> Change:
    migration = Migration(AddLabel("users", "role", "guest"))
    knows_it = Release([migration], [EditModel("users", "role", {"choices": _ROLES})], answers=["ignore new-enum-value"])
    writes_it = Release(code=[EditModel("users", "role", {"choices": ()})])
    detour = Detour("Two releases", "new-enum-value", [knows_it, writes_it])
    return Change("enum-value", "Add an enum value", "user", [Release([migration])], detour)


def _rename() -> Change:
    release = Release([Migration(RenameColumn("users", "name", "full_name"))])
    return Change("rename", "Rename a column", "user", [release], rolls_back=True)


def _rename_date() -> Change:
    """Some upserts set this column to DEFAULT. Rails maintains it under either name."""
    release = Release([Migration(RenameColumn("orders", "updated_at", "updated_on"))])
    return Change("rename-date", "Rename the date of the last update", "order", [release])


def _drop() -> Change:
    release = Release([Migration(DropColumn("users", "karma"))], answers=["--default karma=0"])
    return Change("drop", "Drop a column", "user", [release], rolls_back=True)


def _three_releases(migrations: list[Migration], old: list[tuple[str, str]], new: list[tuple[str, str]]) -> list[Release]:
    """Writes both places, then reads the new columns, and then drops the old ones."""

    def reads(columns: list[tuple[str, str]], is_read: bool) -> list[EditModel]:
        return [EditModel(*column, {"is_read": is_read}) for column in columns]

    return [
        Release(migrations, reads(new, False)),
        Release(code=reads(old, False) + reads(new, True)),
        Release([Migration(*(DropColumn(*column) for column in old))], answers=["--default \"fax=''\""]),
    ]


def _move() -> Change:
    columns = (Column("user_id", "bigint", references="users"), Column("number", "text", holds="fax"))
    create = CreateTable(Table("faxes", "Fax", "user", columns, key="user_id", unique=("user_id",)))
    copy = "INSERT INTO faxes (user_id, number) SELECT id, fax FROM users"
    release = Release([Migration(create, Sql(copy), DropColumn("users", "fax"))], answers=["--default \"fax=''\""])
    late_copy = Migration(Sql(f"{copy} FOR SHARE ON CONFLICT (user_id) DO UPDATE SET number = excluded.number"), marker="stage post_deploy")
    slowly = _three_releases([Migration(create), late_copy], [("users", "fax")], [("faxes", "number")])
    return Change("move", "Move a column to another table", "user", [release], Detour("Three releases", "three releases", slowly))


def _slow_move() -> Change:
    details = Column("details", "jsonb", null=True, holds="note", encode=lambda note: {"note": note}, choices=_NOTES)
    link = (Column("order_id", "bigint", references="orders"), Column("user_id", "bigint", holds="buyer_id", choices=PERMANENT_IDS))
    buyers = Table("buyers", "Buyer", "order", link, key="order_id", unique=("order_id", "user_id"))
    to_json = "UPDATE orders SET details = jsonb_build_object('note', note) WHERE details->>'note' IS DISTINCT FROM note"
    migrations = [
        Migration(AddColumn("orders", details), CreateTable(buyers)),
        Migration(Sql(to_json), marker="backfill"),
        Migration(
            Sql("DELETE FROM buyers USING orders WHERE orders.id = order_id AND orders.buyer_id IS DISTINCT FROM buyers.user_id"),
            Sql("INSERT INTO buyers (order_id, user_id) SELECT id, buyer_id FROM orders FOR SHARE ON CONFLICT DO NOTHING"),
            marker="stage post_deploy",
        ),
    ]
    releases = _three_releases(migrations, [("orders", "note"), ("orders", "buyer_id")], [("orders", "details"), ("buyers", "user_id")])
    return Change("slow-move", "Move a value over several releases", "order", releases)


def _widening(name: str, title: str, entity: str, operation: Widen | WidenKey) -> Change:
    generated, edited = (
        Release([Migration(operation, by_hand=by_hand)], answers=["ignore prepared-result-type", "--stage post_deploy"])
        for by_hand in (False, True)
    )
    return Change(name, title, entity, [generated], Detour("Edited SQL", r"ALTER COLUMN \S+ TYPE|TYPE bigint", [edited]))


def _new_name() -> Change:
    migration = Migration(
        AddColumn("users", Column("login_count", "bigint", null=True, holds="logins")),
        Fill("users", "login_count", Expression("logins", "models.F('logins')")),
        DropColumn("users", "logins"),
    )
    return Change("new-name", "Change a type under a new name", "user", [Release([migration])])


def _meaning() -> Change:
    migration = Migration(
        AddColumn("orders", Column("total", "bigint", null=True, holds="price", encode=lambda price: price * 100)),
        Fill("orders", "total", Expression("price * 100", "models.F('price') * 100")),
        DropColumn("orders", "price"),
    )
    release = Release([migration], answers=['--reverse "price = round(total / 100.0, 2)"'])
    return Change("meaning", "Change what the values mean", "order", [release], rolls_back=True)


def _constraints() -> Change:
    migration = Migration(AddIndex("orders", "quantity"), AddCheck("orders", "quantity"), AddForeignKey("orders", "user_id", "users"))
    return Change("constraints", "Add an index or a constraint", "order", [Release([migration], answers=["--stage post_deploy"])])


def _backfill_of(column: str) -> Release:
    migration = Migration(Fill("orders", column, 0, only_nulls=True), marker="backfill")
    return Release([migration], [EditModel("orders", column, {"choices": tuple(range(1, 100))})], replaced={column: (None, 0)})


def _backfill() -> Change:
    return Change("backfill", "Backfill rows", "order", [_backfill_of("points")])


def _rename_race() -> Change:
    release = Release([Migration(RenameColumn("users", "city", "town"))])
    return Change("rename-race", "Forced races with a rename", "user", [release], races_on="city")


def _backfill_race() -> Change:
    return Change("backfill-race", "Forced races with a backfill", "order", [_backfill_of("bonus")], races_on="quantity")


def _hstore() -> Change:
    column = Column("tags", "hstore", null=True, encode=lambda value: {"size": str(value)})
    release = Release([Migration(Program('enable_extension "hstore"'), AddColumn("tickets", column))])
    return Change("hstore", "Add an hstore column", "ticket", [release], only="rails")


def _ruby_data() -> Change:
    """The program reads a column that its own release no longer has. Without the lock, it would skip a row whose version has changed."""
    change = "{ |ticket| ticket.update_columns(team: ticket.attributes['queue']&.upcase) }"
    program = Program(
        f"Ticket.reset_column_information\nTicket.in_batches(of: 50) {{ |batch| Ticket.transaction {{ batch.lock.each {change} }} }}",
        is_atomic=False,
    )
    release = Release(
        [
            Migration(AddColumn("tickets", Column("team", "text", null=True))),
            Migration(program, marker="stage pre_deploy"),
            Migration(DropColumn("tickets", "queue")),
        ],
        answers=["ignore copy-loses-writes", "ignore-file missed-writes"],
        existing={"team": "SALES"},
        omitted={"team": {"SALES", None}},
    )
    return Change("ruby-data", "Migrate data in Ruby", "ticket", [release], only="rails")


def _retire_choice() -> Change:
    """A migration that changes only Django's state follows a post-deploy one."""
    program = Program('apps.get_model("shop", "Ticket").objects.filter(channel="telex").update(channel="mail")')
    migrations = [Migration(program, marker="stage post_deploy"), Migration(EditModel("tickets", "channel", {"labels": ("mail",)}))]
    return Change(
        "retire-choice", "Retire a choice", "ticket", [Release(migrations, replaced={"channel": ("telex", "mail")})], only="django"
    )


def _loop(*earlier: Migration, locks_batches: bool) -> Release:
    """A post-deploy loop replaces a value that new code no longer writes."""
    loop = Migration(Loop("tickets", "state", "new", "open", locks_batches), marker="stage post_deploy")
    return Release([*earlier, loop], [EditModel("tickets", "state", {"choices": ("open", "closed")})], replaced={"state": ("new", "open")})


def _django_loop() -> Change:
    detour = Detour("Locked batches", "ForEachRow", [_loop(locks_batches=True)])
    return Change("loop", "Change rows in a loop", "ticket", [_loop(locks_batches=False)], detour, only="django")


def _loop_after_key(framework: str) -> Change:
    """A pre-deploy loop passes the validation of the key. It misses no write, because the previous release has retired the value."""
    retires = Release(code=[EditModel("tickets", "priority", {"choices": ("high", "low")})])
    key = (
        AddColumn("tickets", Column("user_id", "bigint", null=True, choices=PERMANENT_IDS)),
        AddForeignKey("tickets", "user_id", "users"),
    )
    loop = Loop("tickets", "priority", "normal", "low")
    together = Release(
        [Migration(*key, loop, marker="stage pre_deploy")], answers=["ignore-file missed-writes"], replaced={"priority": ("normal", "low")}
    )
    apart = replace(together, migrations=[Migration(*key), Migration(replace(loop, locks_batches=True), marker="stage pre_deploy")])
    detour = Detour("Locked batches", "separate migrations", [apart])
    return Change(f"{framework}-loop", "Loop over rows after a new foreign key", "ticket", [retires, together], detour, only=framework)


def _rename_table() -> Change:
    release = Release([Migration(RenameTable("tickets", "issues", "Issue"))], answers=["--bridge-renames --stage pre_deploy"])
    detour = Detour("Model only", "db_table", [Release([Migration(RenameTable("tickets", "tickets", "Issue"))])])
    return Change("rename-table", "Rename a table", "ticket", [release], detour)


def _view(name: str, amount: str = "quantity * 2", is_read: bool = True, with_user: bool = False) -> Release:
    columns = [Column("amount", "integer", null=True, holds="quantity", encode=lambda quantity: quantity * 2, is_read=is_read)]
    columns += [Column("user_id", "bigint", null=True)] if with_user else []
    query = f"SELECT id, {amount} AS amount{', user_id' if with_user else ''} FROM orders"
    return Release([Migration(CreateTable(Table(name, name.title(), "order", tuple(columns), query=query)))])


def _view_edit() -> Change:
    releases = [_view("edited"), _view("edited", with_user=True)]
    return Change("view-edit", "Edit an `R__` view, and restart old code", "order", releases, only="hibernate")


def _view_rollback() -> Change:
    releases = [_view("returned"), _view("returned", with_user=True)]
    return Change("view-rollback", "Roll back after such an edit", "order", releases, rolls_back=True, only="hibernate")


def _view_revert() -> Change:
    """Only the last release reads the amount, which the second one gets wrong."""
    revert = replace(_view("reverted"), deploy_answer="--repeatable R__reverted=run")
    releases = [_view("reverted", is_read=False), _view("reverted", "quantity * 3", is_read=False), revert]
    return Change("view-revert", "Revert such an edit", "order", releases, only="hibernate")


def _view_hotfix() -> Change:
    hotfix = replace(_view("patched", "quantity + quantity"), deploy_answer="--repeatable R__patched=skip")
    releases = [_view("patched"), replace(_view("patched", with_user=True), hotfix=hotfix)]
    return Change("view-hotfix", "Edit the same view in a hotfix", "order", releases, only="hibernate")


CHANGES = (
    _compute(),
    _constant_fill(),
    _require(),
    _default(),
    _enum_value(),
    _rename(),
    _rename_date(),
    _drop(),
    _move(),
    _slow_move(),
    _widening("type", "Change a type", "user", Widen("users", "visits")),
    _widening("key", "Take a key to bigint", "ticket", WidenKey("tickets")),
    _new_name(),
    _meaning(),
    _constraints(),
    _backfill(),
    _hstore(),
    _ruby_data(),
    _retire_choice(),
    _django_loop(),
    _loop_after_key("rails"),
    _loop_after_key("sqlalchemy"),
    _rename_table(),
    _view_edit(),
    _view_revert(),
    _view_rollback(),
    _view_hotfix(),
    _add_required(),  # the control stops at it, and would have to start again for another change
    _rename_race(),
    _backfill_race(),  # likewise for the frameworks that lose a value here
)
