"""The table `items`, with each kind of key. The application finds a row by `id`, whatever the key is."""

_COLUMNS = "id int NOT NULL, tenant int NOT NULL, code text NOT NULL, price int, visits int NOT NULL DEFAULT 0, padding text"
_INDEX = "CREATE INDEX items_id ON items (id);\n"
TENANTS = 3


def _plain(key: str) -> str:
    return f"CREATE TABLE items ({_COLUMNS}{key});\n"


def _partitioned(key: str) -> str:
    partitions = (f"CREATE TABLE items_{tenant} PARTITION OF items FOR VALUES IN ({tenant});\n" for tenant in range(TENANTS))
    return f"CREATE TABLE items ({_COLUMNS}{key}) PARTITION BY LIST (tenant);\n" + "".join(partitions)


TABLES = {
    "integer": _plain(", PRIMARY KEY (id)"),
    "text": _plain(", PRIMARY KEY (code)") + _INDEX,
    "composite": _plain(", PRIMARY KEY (tenant, code)") + _INDEX,
    "partitioned": _partitioned(", PRIMARY KEY (tenant, id)") + _INDEX,
    "keyless": _plain("") + _INDEX,
    "keyless-partitioned": _partitioned("") + _INDEX,
}
WITH_KEY = ("integer", "text", "composite", "partitioned")
KEY_COLUMNS = "id, tenant, code"


def key_values(id: int | str) -> str:
    """For KEY_COLUMNS. The codes sort differently from the pages, and need quoting in a string, an array and a record."""
    return rf"""{id}, {id} % {TENANTS}, reverse(({id})::text) || ' é''"\,{{)'"""
