"""Tests the recipes that span several statements, tables or files, against a ledger with one logical row for each user.

A branch combines some of them. `split` must accept it without an answer. Old code writes after every pre-deploy step, both releases write
between the stages, and new code after every post-deploy step. Each must read the last write, and the final schema must be the original's.

    cases       generate a branch from a seed
    releases    the ledger, and the statements of both releases
    trial       take one case through its release
"""
