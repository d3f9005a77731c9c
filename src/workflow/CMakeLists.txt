# What the commands of `syzygy` decide. It takes values, returns results, and never prints.
syzygy_library(syzygy_workflow
  context.cpp exit_codes.cpp
  check/captured_checks.cpp check/git.cpp check/inspected_target.cpp check/live_schema.cpp check/merged_checks.cpp check/merged_directory.cpp
  check/replay_setup.cpp check/schema_file.cpp check/schema_stamp.cpp check/split_guards.cpp
  daemon/activity_outbox.cpp daemon/activity_reporter.cpp daemon/coded_messages.cpp daemon/convert.cpp
  pending/accepted.cpp pending/amended_steps.cpp pending/default_schema.cpp pending/local_database.cpp pending/migrations.cpp pending/release_verdict.cpp
  pending/steps_checks.cpp
  release/awaited.cpp release/compatibility.cpp release/manifest.cpp release/release_reader.cpp release/start_check.cpp
  run/backfill_wait.cpp run/child.cpp run/direct.cpp run/driver.cpp run/exec.cpp run/migrate.cpp run/native_runner.cpp run/region_vote.cpp run/regional.cpp
  run/run_end.cpp run/step_gate.cpp run/tool_history.cpp run/usage_veto.cpp
  text/backfill_report.cpp text/daemon_text.cpp text/messages.cpp text/migration_summary.cpp text/progress.cpp text/region_terms.cpp
  text/suggested_command.cpp text/usage_report.cpp)
target_link_libraries(syzygy_workflow PUBLIC syzygy_client syzygy_migration_plan syzygy_migration_rewrite syzygy_migration_rules syzygy_applier
  syzygy_workload syzygy_verify syzygy_schema syzygy_rows syzygy_capture fmt::fmt PRIVATE syzygy_round Boost::url PkgConfig::PQ)
