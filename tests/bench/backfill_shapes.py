"""The tables and statements of the backfill benchmark. Each statement runs on `orders`, which has a new column `cents`."""

from dataclasses import dataclass

NOTHING, PLAIN, PGROLL, SYZYGY = "no migration", "plain statement", "pgroll", "**Syzygy**"
_FILL = "UPDATE orders SET cents = amount * 100 WHERE cents IS NULL"


@dataclass(frozen=True)
class Shape:
    name: str
    statement: str = _FILL
    left_out: str = "cents IS NULL"  # true for no row afterwards
    tools: tuple[str, ...] = (PLAIN, SYZYGY)
    rows: int = 1_000_000
    uuid_key: bool = False
    partitions: int = 0
    related: tuple[str, ...] = ()  # creates the tables that the statement reads

    def setup(self) -> list[str]:
        """The application finds its rows by `id`, so a table with a UUID key has a second index."""
        columns = "id bigint, customer_id bigint, amount numeric" + (", key uuid" if self.uuid_key else "")
        values = "n, n % 10000, n % 1000" + (", md5(n::text)::uuid" if self.uuid_key else "")
        return [
            f"CREATE TABLE orders ({columns})" + (" PARTITION BY HASH (id)" if self.partitions else ""),
            *(
                f"CREATE TABLE orders_{n} PARTITION OF orders FOR VALUES WITH (MODULUS {self.partitions}, REMAINDER {n})"
                for n in range(self.partitions)
            ),
            f"INSERT INTO orders SELECT {values} FROM generate_series(1, {self.rows}) n",
            f"ALTER TABLE orders ADD PRIMARY KEY ({'key' if self.uuid_key else 'id'})",
            *(["CREATE INDEX ON orders (id)"] if self.uuid_key else []),
            *self.related,
            "VACUUM ANALYZE",
        ]


FILL = Shape("fill", tools=(NOTHING, PLAIN, SYZYGY, PGROLL))
LARGE = Shape("ten million rows", tools=(SYZYGY,), rows=10_000_000)
SHAPES = (
    FILL,
    Shape("UUID key", uuid_key=True),
    Shape(
        "join",
        "UPDATE orders SET cents = amount * rate FROM customers WHERE customers.id = customer_id",
        related=(
            "CREATE TABLE customers AS SELECT n::bigint AS id, 90 + n % 20 AS rate FROM generate_series(0, 9999) n",
            "ALTER TABLE customers ADD PRIMARY KEY (id)",
        ),
    ),
    Shape(
        "aggregate",
        "UPDATE orders SET cents = total FROM (SELECT order_id, sum(price) AS total FROM items GROUP BY order_id) t WHERE order_id = id",
        related=(
            "CREATE TABLE items AS SELECT id AS order_id, price FROM orders, generate_series(1, 2) price ORDER BY id",
            "CREATE INDEX ON items (order_id)",
        ),
    ),
    Shape("DELETE", "DELETE FROM orders WHERE amount < 500", "amount < 500"),
    Shape("365 partitions", tools=(NOTHING, PLAIN, SYZYGY), partitions=365),
    Shape(
        "costly rows",
        "UPDATE orders SET cents = length(to_tsvector('english', repeat('word' || id || ' running ', 500))) WHERE id % 500000 > 495000",
        "id % 500000 > 495000 AND cents IS NULL",
    ),
    LARGE,
)
