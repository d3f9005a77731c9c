"""Tests that what the database enforces both before and after a migration, it enforces after every step.

Each case is one transaction that replaces keys, constraints, defaults, triggers, policies, views, functions or grants. It gets every
answer that `split` and `check` offer. `syzygy migrate` then applies each result that `check --strict` accepts, and probes run as each step
commits: writes and reads, which are rolled back. A probe with the same result before and after the migration must have it after every
step. Otherwise the steps have a *gap*. There is no traffic, and the states within a step are not probed.

    changes     an object, its successor, and the probes of what they enforce
    author      combine them into a schema and a migration, from a seed
    answers     follow the advice of `split` and `check`
    probes      run the probes on the server
    trial       take one case through its releases
    results     log, count and compare the outcomes
"""
