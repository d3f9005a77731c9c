"""Tests that new code cannot notice the keys that a release postpones.

New code deletes parents, changes their natural keys, upserts on every final key, and inserts rows that differ only where the final schema
requires it. Each statement that works after the plain migration must leave the same rows between the stages, unless a question was asked.
If the question offers --stage pre_deploy, that answer must make the outcomes equal. Old code is compared likewise while nothing was asked.

    cases       generate a schema and a change of its keys from a seed
    workload    derive an application from the catalog, and record what its statements do
    trial       take one case through its release
"""
