"""Follows every command, flag and marker that `check` and `split` print, as an author who does what the message says.

Each piece of advice must remove the problem that it was given for, and lead to no problem that its message has concealed. Every release
that `check` accepts in the end is applied to a database with rows. It must keep the contract, unless a waiver on the way named the harm.

The author only ever edits the original migration, and `syzygy migrate` applies the release, so nothing here knows the files of `split`.

    subjects, shapes    the migrations: each lint rule's examples, and what migration tools generate
    advice              finds the advice in a message
    author              follows all of it
    judge               applies a release between the split oracle's old and new code
    batch               runs many subjects
"""
