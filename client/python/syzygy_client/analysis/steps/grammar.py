"""The grammar of steps files of format 2, which ``syzygy split`` shares. src/migration/source/steps_grammar.h defines it.

Reading raises ValueError for whatever this version does not understand.
"""

import json
import re
from typing import Dict, Iterator, List, NamedTuple, Sequence, Union

_SECTION = re.compile(r'-- syzygy:(?=(?:step|undo|irreversible|define)(?:[ ":=]|$))')
_ARGUMENT = re.compile(r' +([^ ":=]+)(?:=("(?:[^"\\]|\\.)*"|[^ ":=]*))?')
_INCLUDE_DEPTH_MAX = 2
_KEYWORDS = {
    "backfill": ("UPDATE ", "  SET ", "  WHERE "),
    "verify": ("ALTER TABLE ", "  ADD CONSTRAINT ", "  CHECK "),
    "verify-key": ("ALTER TABLE ", "  ADD CONSTRAINT ", "  FOREIGN KEY "),
    "add-key": ("ALTER TABLE ", "  ADD CONSTRAINT ", "  FOREIGN KEY "),
}
SKIP_TRIGGERS, SKIP_TRIGGERS_IF_ALLOWED = "skip-triggers", "skip-triggers-if-allowed"
_SKIPPING_TRIGGERS = """DO $syzygy$
    BEGIN
      SET LOCAL session_replication_role = replica;  -- skips the table's ordinary triggers
    EXCEPTION WHEN insufficient_privilege THEN
      {};
    END;
$syzygy$;
"""


class Backfill(NamedTuple):
    table: str
    set: str
    where: str  # a filled row does not meet it
    triggers: str = ""  # SKIP_TRIGGERS or SKIP_TRIGGERS_IF_ALLOWED

    def sql(self) -> str:
        """For the whole table. A batch appends its own condition."""
        without_privilege = f"IF EXISTS (SELECT FROM {self.table}) THEN RAISE; END IF" if self.triggers == SKIP_TRIGGERS else "NULL"
        setting = _SKIPPING_TRIGGERS.format(without_privilege) if self.triggers else ""
        return f"{setting}UPDATE {self.table} SET {self.set} WHERE ({self.where});"


class Verification(NamedTuple):
    table: str
    name: str
    check: str  # what follows CHECK or FOREIGN KEY
    hint: str = ""
    is_foreign_key: bool = False
    replaces: bool = True  # it first drops a constraint of that name, which blocks reads even if there is none

    @classmethod
    def of_kind(cls, kind: str, table: str, name: str, check: str, hint: str) -> "Verification":
        return cls(table, name, check, hint, is_foreign_key=kind != "verify", replaces=kind != "add-key")

    @property
    def kind(self) -> str:
        """Of its step, and the name of its directive."""
        if not self.replaces:
            return "add-key"
        return "verify-key" if self.is_foreign_key else "verify"

    def sql(self) -> str:
        alter, keyword = f"ALTER TABLE {self.table}", "FOREIGN KEY" if self.is_foreign_key else "CHECK"
        drop = f"{self.drop()}\n" if self.replaces else ""
        return f"{drop}{alter} ADD CONSTRAINT {self.name} {keyword} {self.check} NOT VALID;\n{alter} VALIDATE CONSTRAINT {self.name};"

    def drop(self) -> str:
        return f"ALTER TABLE {self.table} DROP CONSTRAINT IF EXISTS {self.name};"


TypedStatement = Union[Backfill, Verification]


class Directive(NamedTuple):
    name: str
    words: List[str]
    options: Dict[str, str]
    remark: str = ""

    def __str__(self) -> str:
        options = (f"{key}={value if re.fullmatch('[a-z0-9_.-]+', value) else json.dumps(value)}" for key, value in self.options.items())
        return " ".join([self.name, *self.words, *options]) + f": {self.remark}" * bool(self.remark)


class Section(NamedTuple):
    marker: Directive
    lines: List[str]  # as they are written

    def __str__(self) -> str:
        return "\n".join(["", f"-- syzygy:{self.marker}", *self.lines, ""])


def lines_for(text: str) -> List[str]:
    lines = [f"@@{line}" if line.startswith("@") or _SECTION.match(line) else line for line in text.split("\n")]
    return lines if text else []


def lines_for_typed(statement: TypedStatement, hint_name: str) -> List[str]:
    """The caller defines `hint_name`, if the statement has a hint."""
    if isinstance(statement, Backfill):
        directive = Directive("backfill", [statement.triggers] * bool(statement.triggers), {})
    else:
        directive = Directive(statement.kind, [], {"hint": hint_name} if statement.hint else {})
    clauses = (keyword + clause.replace("\n", "\n@+") for keyword, clause in zip(_KEYWORDS[directive.name], statement[:3]))
    return ("\n".join([f"@{directive}", *clauses]) + ";").split("\n")


class Document:
    def __init__(self, text: str) -> None:
        header: List[str] = []
        self.sections: List[Section] = []
        for line in text.split("\n"):
            if marker := _SECTION.match(line):
                self.sections.append(Section(_directive(line[marker.end() :]), []))
            else:
                (self.sections[-1].lines if self.sections else header).append(line)
        for section in self.sections:
            while section.lines and not section.lines[-1].strip():
                section.lines.pop()
        self.header = "\n".join(header)
        self._definitions = {" ".join(marker.words): lines for marker, lines in self.sections if marker.name == "define"}

    def text_of(self, section: Section) -> str:
        return "\n".join(self._expanded(section.lines, 0))

    def statement_of(self, section: Section) -> TypedStatement:
        """Of a section that has nothing else."""
        directive = _directive("".join(section.lines[:1])[1:])
        keywords = _KEYWORDS.get(directive.name, ())
        pattern = "\n".join(rf"{keyword}(.*(?:\n@\+.*)*)" for keyword in keywords)
        found = re.fullmatch(f"{pattern};", "\n".join(section.lines[1:]))
        if not (keywords and found) or set(directive.words) - {SKIP_TRIGGERS, SKIP_TRIGGERS_IF_ALLOWED}:
            raise ValueError(f"the statement of syzygy:{section.marker} is not understood")
        table, second, third = (clause.replace("\n@+", "\n") for clause in found.groups())
        if directive.name == "backfill":
            return Backfill(table, second, third, "".join(directive.words[:1]))
        hint = [f"@include {directive.options['hint']}"] if "hint" in directive.options else []
        return Verification.of_kind(directive.name, table, second, third, "\n".join(self._expanded(hint, 0)))

    def _expanded(self, lines: Sequence[str], depth: int) -> Iterator[str]:
        for line in lines:
            if not line.startswith("@"):
                yield line
            elif line.startswith("@@"):
                yield line[2:]
            else:
                include = _directive(line[1:])
                name, *words = include.words or [""]
                if include.name != "include" or name not in self._definitions or depth == _INCLUDE_DEPTH_MAX:
                    raise ValueError(f"{line} is not understood")
                yield from self._expanded([_with_words(one, words) for one in self._definitions[name]], depth + 1)


def _with_words(line: str, words: Sequence[str]) -> str:
    return re.sub(r"\{([1-9])\}", lambda found: words[int(found[1]) - 1] if int(found[1]) <= len(words) else found[0], line)


def _directive(text: str) -> Directive:
    name = re.split('[ ":=]', text)[0]
    words, options, at = [], {}, len(name)
    while argument := _ARGUMENT.match(text, at):
        key, value = argument.groups()
        if value is None:
            words.append(key)
        else:
            options[key] = json.loads(value) if value.startswith('"') else value
        at = argument.end()
    rest = text[at:].strip()
    if rest and not rest.startswith(":"):
        raise ValueError(f"{text} is not understood")
    return Directive(name, words, options, rest[1:].strip())
