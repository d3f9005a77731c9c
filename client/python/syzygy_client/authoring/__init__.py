"""``makemigrations``, ``syzygysplit`` and ``syzygylint``: they write and review migration files.

- ``writing`` is the entry point for ``makemigrations``, and ``asking`` prompts for its answers.
- ``split`` makes migrations that can ship, from ``halves`` and ``renames``.
- ``step_drafts`` plans online steps for a new migration, and ``step_conversion`` for an existing one. Both write through ``step_saving``.
- ``lint`` is the linter, and ``take_back`` takes a removal back.
"""
