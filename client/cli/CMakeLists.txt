# `syzygy`: the command line client. All but main() is a library, so that its pure parts can be tested.
# Parsing of flags, syzygy.toml and the lint baseline. Does not depend on gRPC or a database.
syzygy_library(syzygy_cli_settings
  config/command_line.cpp config/configuration.cpp config/flags.cpp config/flags_of_files.cpp config/flags_of_operators.cpp config/flags_of_runs.cpp
  config/flags_of_backfills.cpp config/flags_of_local.cpp config/flags_of_schemas.cpp
  lint/baseline.cpp config/deployment.cpp config/help.cpp config/project_root.cpp)
target_link_libraries(syzygy_cli_settings PUBLIC syzygy_migration_rules PRIVATE syzygy_address CLI11::CLI11 tomlplusplus::tomlplusplus)

syzygy_library(syzygy_cli
  commands/audit.cpp commands/awaited.cpp commands/check.cpp commands/commands.cpp commands/doctor.cpp commands/exec.cpp
  commands/guard.cpp commands/history.cpp commands/migrate.cpp commands/native_runner.cpp run/run_end.cpp
  commands/operator.cpp commands/plan.cpp commands/presence.cpp commands/sidecar.cpp
  commands/sidecar_machine.cpp commands/split.cpp commands/status.cpp commands/target_command.cpp commands/vote.cpp commands/wait.cpp
  commands/init.cpp commands/list.cpp commands/mark_applied.cpp commands/new.cpp commands/redo.cpp output/result.cpp run/direct.cpp
  lint/catalogue.cpp lint/directory.cpp lint/explain.cpp lint/git.cpp lint/lint.cpp lint/output.cpp
  output/exit_codes.cpp output/json.cpp output/line_diff.cpp output/messages.cpp output/progress.cpp output/progress_reporter.cpp
  output/daemon_text.cpp output/suggested_command.cpp
  run/activity_outbox.cpp run/activity_reporter.cpp run/client_options.cpp output/activity_report.cpp
  commands/workload.cpp output/usage_report.cpp run/usage_veto.cpp
  commands/backfill.cpp output/backfill_report.cpp run/backfill_wait.cpp
  commands/capture.cpp run/captured_checks.cpp run/tool_history.cpp
  commands/withdraw.cpp lint/merged_directory.cpp run/amended_steps.cpp run/merged_checks.cpp
  commands/verify.cpp lint/report.cpp
  commands/abandon.cpp run/steps_checks.cpp
  commands/drift.cpp commands/schema.cpp output/drift_report.cpp run/replay_setup.cpp run/schema_file.cpp run/schema_stamp.cpp
  output/row_report.cpp run/row_checks.cpp run/inspected_target.cpp
  run/child.cpp run/convert.cpp run/driver.cpp run/migrations.cpp run/process_exit.cpp
  commands/can_deploy.cpp commands/history_reader.cpp commands/image_check.cpp output/gate_report.cpp run/coded_messages.cpp run/compatibility.cpp run/manifest.cpp
  run/release_verdict.cpp run/accepted.cpp run/step_gate.cpp
  run/default_schema.cpp lint/exposed_down.cpp
  commands/run.cpp output/region_terms.cpp run/instance_reporter.cpp run/regional.cpp run/release_reader.cpp run/start_check.cpp run/supervisor.cpp
  output/target_report.cpp output/check_report.cpp output/migration_summary.cpp run/summaries.cpp run/local_database.cpp lint/findings.cpp
  run/job_control.cpp run/region_vote.cpp run/split_guards.cpp)
target_link_libraries(syzygy_cli PUBLIC syzygy_cli_settings syzygy_access syzygy_client syzygy_migration_plan syzygy_migration_rewrite syzygy_migration_rules
  syzygy_applier fmt::fmt Boost::json Boost::url
  PRIVATE PkgConfig::PQ)
target_link_libraries(syzygy_cli PUBLIC syzygy_workload syzygy_verify syzygy_schema syzygy_rows syzygy_capture PRIVATE syzygy_round)
add_executable(syzygy main.cpp)
target_link_libraries(syzygy PRIVATE syzygy_cli)
