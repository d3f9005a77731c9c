"""Changes that copy a whole table or column in one transaction: archives, rebuilds and swaps of names."""

from dataclasses import replace

from .changes import BOTH, POST, PRE, Change
from .places import Entrance, SideTable, TableAndArchive, Trigger, copy

_UNUSED = "-- syzygy:ignore late-addition because no code uses it"  # which declares nothing about the drop


def _lock(change: Change, mode: str = "ACCESS EXCLUSIVE") -> str:
    return f"LOCK TABLE {change.source.table} IN {mode} MODE;\n"


def _maybe_lock(change: Change) -> str:
    return change.random.choice(("", "", "", _lock(change), _lock(change, "ROW EXCLUSIVE")))


def _archived(change: Change) -> str:
    source = change.source
    target = change.target = SideTable(change.owner, "remark", "archive", has_foreign_key=False)
    change.is_archived = True
    # Without the cast, a domain would take the archive's column with it.
    at_once = f"CREATE TABLE {target.table} AS SELECT id, {source.read()}::text AS {target.name} FROM {source.table};"
    return at_once if change.chance() else f"{_UNUSED}\n{target.create()}\n{copy(source, target)}"


def archive(change: Change) -> None:
    change.choose_source()
    change.add(f"{_lock(change) * change.chance(0.3)}{_archived(change)}\n{change.drop_source()}", POST, is_marked=True)


def careless_archive(change: Change) -> None:
    """Code can still write the source while it is copied."""
    flaw, owner = change.random.choice(("early", "unmarked", "emptied", "emptied", "view", "trigger")), change.owner
    if flaw in ("early", "unmarked"):
        change.choose_source()
        change.add(f"{_archived(change)}\n{change.drop_source()}", PRE if flaw == "early" else BOTH, is_marked=flaw == "early")
        return
    source = change.choose_source(SideTable(owner, "note", "notes"))
    kept, removal = _archived(change), f"DROP TABLE {source.table} CASCADE;"
    entrance = change.entrance = Entrance(owner, "note", "inbox")
    if flaw == "emptied":
        change.entrance, change.target = source, TableAndArchive(owner, "note", "notes")
        removal = change.random.choice(source.wipes())
    elif flaw == "view":
        change.base.append(f"CREATE VIEW {entrance.table} AS SELECT * FROM {source.table};")
        removal += f"\nCREATE VIEW {entrance.table} AS SELECT id, label AS note, pinned FROM {owner};"
    else:
        change.base += [entrance.create(), Trigger(entrance, source).create()]
        removal = f"{Trigger(entrance, source).drop()}\n{removal}"
    change.add(f"{_maybe_lock(change)}{kept}\n{removal}", POST, is_marked=True)


def rebuild(change: Change) -> None:
    """The name of a table passes to its copy, or to a view of that."""
    table = change.target = change.choose_source(SideTable(change.owner, "note", "notes", has_foreign_key=False))
    new, name = replace(table, suffix="notes_new"), table.table
    leave = change.random.choice((f"DROP TABLE {name};", f"ALTER TABLE {name} RENAME TO {name}_old;"))
    take = f"ALTER TABLE {new.table} RENAME TO {name};" if change.chance(0.7) else f"CREATE VIEW {name} AS SELECT * FROM {new.table};"
    stage = change.random.choice((PRE, BOTH, POST, POST))
    fill = f"{_maybe_lock(change)}{new.create()}\nINSERT INTO {new.table} SELECT * FROM {name};"
    for sql in (f"{fill}\n{leave}\n{take}",) if change.chance() else (fill, f"{leave}\n{take}"):
        change.add(sql, stage, is_marked=stage != BOTH)
