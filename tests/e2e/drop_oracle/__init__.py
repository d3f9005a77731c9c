"""A release that passes `split` and `check` loses no write, other than those that a fix has told its author about.

Releases are composed at random from additions, copies, data changes and drops. Some are written as the manual says, and most carelessly.
Nothing here predicts the verdict: the fixes are followed, and each draft that passes runs on PostgreSQL, where a ledger of old and new code's
writes is the judge: in the end, each row must have its last acknowledged write, unless a fix has named the loss of that release's writes.
Two branches are also deployed together, and one branch in two parts. The summary counts the advice that was not followed.

    places        where code keeps a value, and the SQL that reads, writes, copies and drops it
    changes       what a release does to one value: moves and drops
    table_copies  archives, rebuilds and swaps of names
    data_changes  fills, conversions, updates and deletes
    kinds         lists those changes
    releases      spreads several changes over files and stages
    branch        writes the files, and runs `split` and `check`
    fixes         types what a fix prints
    rewrites      follows advice in prose
    stated        reads from the messages whose writes may be lost
    ledger        writes as each release's code, and compares
    stepper       stops the applier after each statement
    deployment    runs the stages of one draft
    trial         explores the drafts of one release
    batch         runs many releases
"""
