"""Tests the contract on a project's own migrations, each as a release of its own, with generated rows in the tables.

The applications are those of the generated cases. Nothing describes the change here, so nothing says what old code's write should do to
a row that new code has written: old code stops when new code starts, and under a waiver only the end result is compared.

    branches        run `check` and `split` on one migration
    contents        find the tables that it concerns, choose values for them, and compare their rows
    exemptions      the contract's exceptions
    applications    fill those tables, and run one release's statements
    trial           take the migration through its release
"""
