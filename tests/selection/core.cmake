# The core tests: what a plain ./dev test builds and runs. An entry is a CTest test, or a GoogleTest program with all its cases. A test that is not
# listed runs with ./dev test --all, so CI runs it too.
#
# A first run must take at most 12 minutes on two cores, including the installation and the build, so add an entry only in place of another. The
# tests must pass in the preset `quick`, with the section [core] of packages.txt and the lines marked `core` in tests/e2e/requirements.txt.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
set(core_tests
  # the sources
  architecture_test portable_test messages_test token_scans_test base_test
  # the protocol and the daemon
  round_test engine_test daemon_test
  # the contract of the stores
  store_test postgres_store_test redis_store_test
  # SQL analysis, check and split
  migration_test e2e_check_command e2e_steps_files e2e_steps_abandon e2e_split_writes e2e_steps_oracle
  # the applier
  applier_test workflow_test e2e_migrate_command e2e_cli_local e2e_backfill_batches
  # kept copies, and the triggers that copy in both directions
  e2e_dropped_drills e2e_split_reverse
  # the release gate
  e2e_gate_releases e2e_gate_region_votes e2e_gate_run
  # Django
  python_client_${Python3_VERSION_MAJOR}.${Python3_VERSION_MINOR} e2e_django_stages e2e_django_gate
  # the README and the guide
  e2e_docs_examples)
