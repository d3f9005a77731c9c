"""A release that passes `split` and `check` without a declaration loses no write.

Releases are composed at random from additions, copies and drops. Half are written as the manual says, and half carelessly. Nothing here
predicts the verdict: each release that passes runs on PostgreSQL, where a ledger of old and new code's writes is the judge.

    places      where code keeps a value, and the SQL that reads, writes, copies and drops it
    changes     what a release does to one value
    releases    spreads several changes over files and stages
    ledger      writes as each release's code, and compares
    trial       takes a release through `split`, `check` and both stages
    batch       runs many releases
"""
