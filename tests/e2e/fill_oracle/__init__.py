"""Ships each kind of fill through split, check and both stages, beside writers that hold row locks, and compares every row with a ledger.

  tables.py       the table, with each kind of key
  kinds.py        each migration, the writes of its two releases, and the values that it promises
  application.py  the writers and their ledger
  stage.py        runs one stage, and decides when the writers write and commit
  trial.py        one kind on one table, from split to the last comparison

Old code writes during the pre-deploy stage, both releases between the stages, and new code during the post-deploy stage. No statement of
either may fail. The seed determines the rows and the writes. The applier's waits, and no timer, determine when a writer commits.
"""
