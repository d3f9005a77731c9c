"""Two regions ship renames, drops and backfills to tenants on two servers, and every release is disturbed in each stage.

No request may fail, no write may be lost, and a release that `can-deploy` approves must work in every tenant. After each release, every
step has run once in each schema, and all schemas equal a plain replay.

- ``releases`` has the migrations, and the columns that each release's code uses.
- ``instance`` is the program that `syzygy run` starts, ``application`` sends it requests, and ``ledger`` knows their results.
- ``breakpoints`` stops a command at a chosen message to a database.
- ``team`` runs the pipelines, ``disturbances`` has what happens to them, and ``invariants`` what must hold.
- ``trial`` chooses from the seed. The seed does not fix the timing of the background requests.
"""
