"""The migrations whose advice is followed."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

_RULES_PAGE = Path(__file__).parents[3] / "docs/rules.md"  # generated from the rules, and tested to be current
_RULE = re.compile(r"^## (\S+)\n.*?^Fires on[^\n]*\n\n```sql\n(.*?)^```", re.MULTILINE | re.DOTALL)
_EXAMPLE = re.compile(r"(?:-- after a release with:\n((?:--   .*\n)+))?((?:.*\n)+?)\n")


@dataclass(frozen=True)
class Subject:
    name: str
    earlier: tuple[str, ...]  # the migrations of earlier releases
    sql: str
    format: str = "plain"  # or prisma, or drizzle
    steps_files: bool = False

    def file(self, index: int) -> str:
        return f"2026010100000{index}_step/migration.sql" if self.format == "prisma" else f"000{index}_step.sql"

    def files(self, *migrations: str) -> dict[str, str]:
        """A directory with these migrations, as text by path."""
        files = {self.file(index): sql for index, sql in enumerate(migrations)}
        if self.format == "prisma":
            files["migration_lock.toml"] = 'provider = "postgresql"\n'
        if self.format == "drizzle":
            entries = [
                {"idx": index, "version": "7", "when": 1767225600000 + index, "tag": name.removesuffix(".sql"), "breakpoints": True}
                for index, name in enumerate(files)
            ]
            files["meta/_journal.json"] = json.dumps({"version": "7", "dialect": "postgresql", "entries": entries}, indent=2)
        return files


def rule_examples() -> Iterator[Subject]:
    """The examples on which a rule fires."""
    page = _RULES_PAGE.read_text(encoding="utf-8")
    tables = page.split("```sql\n")[1].split("```")[0]
    for rule, block in _RULE.findall(page):
        for number, text in enumerate(block.split("\n\n"), 1):
            example = _EXAMPLE.match(text.split("\n-- -> ")[0].rstrip("\n") + "\n\n")
            assert example, text
            before = re.sub(r"(?m)^--   ", "", example[1] or "")
            yield Subject(f"{rule}/{number}", (tables, before) if before else (tables,), example[2])
