"""Follows every command, flag and marker that `check` and `split` print, as an author who does what the message says.

Each fix must remove the problem that it was given for, and lead neither to a problem that its message has concealed nor back to a
question that was answered. Every release that `check` accepts in the end is applied to a database with rows. It must keep the contract,
unless a chosen fix or its diagnostic named the harm. A write may be lost only if they declared a loss.

The author only ever edits the original migration, and `syzygy migrate` applies the release, so nothing here knows the files of `split`.

    subjects, shapes    the migrations: each lint rule's examples, and what migration tools generate
    advice              applies a fix to the migration
    author              follows all of it
    judge               applies a release between the split oracle's old and new code
    batch               runs many subjects
"""
