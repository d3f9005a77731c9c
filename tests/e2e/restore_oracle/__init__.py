"""Random test of `keep_dropped` and `syzygy dropped restore`.

The rule under test: whatever a release drops, truncates or converts, in whichever stage, and however often its applier is killed, every value
that was committed before its copy began can be restored to its row by following the printed advice. No role gains or loses access to a value, no trigger
fires, and a subscriber of all tables keeps replicating.

    datatypes, tables, changes   generate a case from a seed (cases)
    database                     the application's writes, and the values that must come back
    release                      runs and interrupts the applier
    recovery                     restores the copies as an operator would
    trial                        runs one case and gives the verdict
    batch, __main__              many cases, their summary, and the command line
"""
