"""An instance of the application: runs each statement that arrives at the socket in its argument, and returns the rows or the error."""

import functools
import sys
from multiprocessing.connection import Listener
from typing import Any

import psycopg

RECONNECT = "reconnect"  # in place of a request; it has no answer


@functools.cache
def connection_to(url: str) -> psycopg.Connection[Any]:
    return psycopg.connect(url, autocommit=True, prepare_threshold=None, options="-c statement_timeout=60s")


def main() -> None:
    listener = Listener(sys.argv[1])
    print("serving", flush=True)
    client = listener.accept()
    for request in iter(client.recv, None):
        if request == RECONNECT:
            connection_to.cache_clear()
            continue
        url, schema, statement = request
        try:
            connection = connection_to(url)
            connection.execute("SELECT set_config('search_path', quote_ident(%s), false)", [schema])
            client.send(connection.execute(statement).fetchall())
        except psycopg.Error as error:
            client.send(str(error))


if __name__ == "__main__":
    main()
