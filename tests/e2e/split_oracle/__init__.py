"""Differential test of `syzygy split`.

The rule under test: after all files of a split have run, with the application writing in between, the schema, privileges and rows
equal what the same writes followed by the original migration produce. The only exceptions are column order and the values of
volatile defaults. Otherwise `split` refuses, or the migration stops before anything is lost.

Each case runs on two databases: the *subject* gets the generated files, the *reference* gets the original migration.

    datatypes, tables, changes, writes   generate a case from a seed (cases)
    servers, migrations                  run PostgreSQL, `syzygy split` and the generated files
    snapshot, compare                    read and compare the two databases
    trial                                runs one case and gives the verdict
    batch, report, __main__              many cases, their summary, and the command line
"""
