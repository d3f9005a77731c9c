"""A team ships migrations with steps files, and is disturbed at every stage. Production must end equal to a plain replay.

- ``changes`` has the migrations that the team writes.
- ``project`` is its repository and production database, ``tool`` its own migration tool, and ``replay`` the expected result.
- ``advice`` runs a command, and does what a refusal says.
- ``team`` has the disturbances.
"""
