"""The stage of each migration, and whether a release can ship. ``migrate``, ``makemigrations``, the linter and ``checks`` share it.

- ``inference`` decides the stage of a migration, from ``analysis.stage`` and ``run_sql``.
- ``findings`` decides whether it can ship in that stage, with ``reviewer``.
- ``losses`` asks what no stage answers, from ``drops``, ``history`` and ``data_code``. It also asks about ``shared_defaults``, and about
  ``missed_writes``, which uses ``code_reads`` and ``missed_advice``. ``lingering_keys`` finds the old keys that new code would notice.
- ``order`` divides a plan between the stages, and advises on a pre-deploy migration behind a post-deploy one, with ``branching``.
"""
