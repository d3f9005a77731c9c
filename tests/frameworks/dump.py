"""Compares schemas by the output of pg_dump, apart from the order of columns. It shares no code with `syzygy drift`. Pure."""

import re

_NOT_SQL = re.compile(r"^(--|\\).*", re.MULTILINE)
_TABLE = re.compile(r"(CREATE TABLE \S+) \(\n(.*?)\n\)(.*)", re.DOTALL)


def definitions_in(dump: str) -> set[str]:
    """A line for each statement, and for each column and constraint of a table."""
    definitions = []
    for statement in _NOT_SQL.sub("", dump).split(";\n"):
        if table := _TABLE.fullmatch(statement.strip()):
            heading, members, options = table.groups()
            definitions += [f"{heading} ({member.strip()}){options}" for member in members.split(",\n")]
        else:
            definitions.append(statement)
    return {" ".join(definition.split()) for definition in definitions}


def differences(actual: set[str], expected: set[str]) -> set[str]:
    return {f"the schema lacks {line}" for line in expected - actual} | {f"the schema has {line}" for line in actual - expected}
