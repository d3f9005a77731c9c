"""Fault injection between PostgreSQL and `syzygy migrate` or `syzygy backfill run`.

Each case applies three steps through a relay and injects one fault at one point: a round trip, a running statement, or the middle of a large
file. What a step did is read from its effects, such as a counter row, and never from Syzygy's history. The rules under test:

  - No step takes effect twice, or ahead of an earlier step.
  - The history has no gap and matches the effects.
  - Exit 0 is true when it is given.
  - Every run ends within a bound, even if the fault lasts.
  - A rerun completes the plan. Only a non-transactional step may need `resolve` first.
  - The application gets its table back within one lease after the running statement ends.
  - A `-- syzygy:backfill` step changes each row once while the application writes, and holds no row lock across a round trip.

    plans              the migrations for each kind of step, and their effects
    accounts           the table, the writers and the oracle of a backfill
    cases              faults, points and the matrix of cases
    deployment         the servers and runs of one case
    application        a client that notices when its table stays locked
    state              reads the database and checks it against the rules
    trial              runs one case
    batch, __main__    many cases, their summary, and the command line
"""
