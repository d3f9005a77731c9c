"""The shop's queries, as SQLAlchemy sends them through psycopg, which prepares each on the server."""

import datetime

import sqlalchemy as sa
from sqlalchemy import orm
from sqlalchemy.dialects import postgresql


class Base(orm.DeclarativeBase):
    pass


class Customer(Base):
    __tablename__ = "customers"
    id = sa.Column(sa.Integer, primary_key=True)
    name = sa.Column(sa.String(20))
    email = sa.Column(sa.Text)
    profile = sa.Column(postgresql.JSONB)
    orders = orm.relationship("Order")


class Order(Base):
    __tablename__ = "orders"
    id = sa.Column(sa.Integer, primary_key=True)
    customer_id = sa.Column(sa.ForeignKey("customers.id"))
    total = sa.Column(sa.Numeric(10, 2))
    state = sa.Column(sa.Text, server_default="new")
    placed = sa.Column(sa.DateTime(timezone=True), server_default=sa.func.now())


class Note(Base):
    __tablename__ = "notes"
    id = sa.Column(sa.Integer, primary_key=True)
    body = sa.Column(sa.Text)


def upsert(session):
    insert = postgresql.insert(Customer).values(name="Bo", email="bo")
    return session.scalar(
        insert.on_conflict_do_update(index_elements=["email"], set_={"name": insert.excluded.name}).returning(Customer.id)
    )


def new_order(session):
    session.execute(sa.insert(Order).values(customer_id=upsert(session), total=12))


def reports(session):
    customer = session.get(Customer, upsert(session))
    customer.orders += [Order(total=1), Order(total=200)]
    customer.profile = {"plan": "paid"}
    session.flush()
    session.delete(customer.orders[-1])
    session.flush()
    day = sa.func.date_trunc("day", Order.placed)
    numbers = sa.select(sa.literal(1).label("n")).cte(recursive=True)
    numbers = numbers.union_all(sa.select(numbers.c.n + 1).where(numbers.c.n < 3))
    latest = sa.select(Order.total).where(Order.customer_id == Customer.id).order_by(Order.placed.desc()).limit(1).lateral()
    for statement in (
        sa.select(Customer).options(orm.selectinload(Customer.orders)).limit(5).offset(0),
        sa.select(Customer).options(orm.joinedload(Customer.orders)).where(Customer.name.ilike("%o%")),
        sa.select(Customer.id).where(Customer.orders.any(Order.total.between(1, 5)), Customer.id.in_([1, 2, 3])),
        sa.select(Customer.profile["plan"].astext).where(Customer.profile.has_key("plan")),
        sa.select(day, sa.func.count(1)).group_by(day).having(sa.func.sum(Order.total) > 3),
        sa.select(sa.func.sum(sa.case((Order.state == "new", 1), else_=0)), sa.func.count(sa.literal_column("1"))),
        sa.select(sa.extract("year", Order.placed)).where(Order.placed > sa.func.now() - datetime.timedelta(days=1)),
        sa.select(Order.id).where(Order.placed > sa.func.now() - sa.text("interval '1 hour'")).with_for_update(),
        sa.select(sa.func.row_number().over(order_by=Order.total), sa.func.coalesce(Order.state, "none")),
        sa.select(Customer.id, latest.c.total).join(latest, sa.true()),
        sa.select(numbers),
        sa.update(Order).where(Order.customer_id == Customer.id, Customer.email == "bo").values(state="paid").returning(Order.id),
    ):
        session.execute(statement).unique().all()


OPERATIONS = {
    "upsert": upsert,
    "new_order": new_order,
    "new_note": lambda session: session.execute(sa.insert(Note).values(body="hello")),
    "names": lambda session: session.execute(sa.select(Customer.name)).all(),
    "big_orders": lambda session: session.execute(sa.select(sa.table("big_orders", sa.column("id")))).all(),
    "reports": reports,
}


class SqlAlchemyClient:
    operations = tuple(OPERATIONS)

    def __init__(self, port, database):
        url = f"postgresql+psycopg://app@127.0.0.1:{port}/{database}"
        self._engine = sa.create_engine(url, isolation_level="AUTOCOMMIT", connect_args={"prepare_threshold": 0})
        self._session = orm.Session(self._engine)

    def run(self, operation):
        """The server's error, or None."""
        try:
            OPERATIONS[operation](self._session)
        except sa.exc.DBAPIError as error:
            return str(error.orig)
        return None

    def close(self):
        self._session.close()
        self._engine.dispose()
