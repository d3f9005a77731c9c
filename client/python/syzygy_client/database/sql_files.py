"""The named statements in the package's .sql files."""

import pkgutil
import re
from typing import Dict


def read_statements(file: str) -> Dict[str, str]:
    """By name, without comments. `file` is relative to the top of the package. ledger.sql describes the format."""
    text = (pkgutil.get_data("syzygy_client", file) or b"").decode()
    parts = re.split(r"^--- (.*)\n", text, flags=re.MULTILINE)
    return {name: re.sub(r"--[^\n]*", "", sql).strip() for name, sql in zip(parts[1::2], parts[2::2])}
