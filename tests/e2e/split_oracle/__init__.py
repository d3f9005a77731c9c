"""Tests the contract between two releases on generated migrations.

Old code is any statement that names its columns and works on the schema before the migration, and new code is any that works on the
schema after it. If `syzygy check` accepts a release, split or not, and the author gave no waiver:

- old code works, with the same effect, at every commit of the pre-deploy stage;
- new code works, with the same effect, after that stage and at every commit of the post-deploy stage;
- in the end, what old code wrote has been migrated once, what new code wrote is as it wrote it, and the schema is the original's.

A migration may also stop, if the previous release can still run and nothing is lost.

The *subject* database gets the release. Each application's statements also run on a *reference* that has only its schema. The original
migration carries old code's writes from the old reference to the new one, so no expectation comes from `split`.

    datatypes, tables, dependents,
    guards, changes, cases               generate a case from a seed
    schemas, values, application         generate an application from a schema
    workspace, pipeline                  run `split` and `check`
    servers, migrations                  run PostgreSQL and the release's files
    snapshot, compare, locks             read, compare and watch the databases
    expected, exemptions                 the contract: the rows that it requires, and all its exceptions
    invariants                           what holds at every commit
    races                                two sessions that upsert one new key at the same moment
    traffic, trial                       run the applications, and take one case through its release
    batch, results, floors, report       run many cases, and judge and summarize them
    keys                                 compares the keys between the stages with the final ones
    catalog                              compares the steps of files with dependent statements with the files themselves
    between                              probes what the database enforces after every step of a replacement
    moves                                a model of its own for values that are copied in both directions
    patterns                             another for moves to other tables, and recipes for several statements or files
    control                              releases that are safe as written, which no result of `split` may spoil
    history                              the same test for a project's own migrations
"""
