"""Differential test of `-- syzygy:backfill`.

The rule under test: a backfill that exits 0 leaves the rows that the plain statement leaves, however often it is killed between batches.
Otherwise it is refused with every row unchanged, or the plain statement fails too. Everyday statements on ordinary tables are not refused.
fault_oracle/ covers concurrent writers and network faults.

    keys, tables, statements   generate a case from a seed (cases)
    databases                  run the plain statement and read the rows, on PostgreSQL and SQLite
    trial                      runs one case and gives the verdict
    batch, __main__            many cases, their summary, and the command line
"""
