# `syzygy`: the command line client. All but main() is a library, so that its pure parts can be tested.
# Parsing of flags, syzygy.toml and the lint baseline. Does not depend on gRPC or a database.
syzygy_library(syzygy_cli_settings
  config/command_line.cpp config/configuration.cpp config/flags.cpp config/flags_of_files.cpp config/flags_of_operators.cpp config/flags_of_runs.cpp
  config/flags_of_backfills.cpp config/flags_of_dropped.cpp config/flags_of_local.cpp config/flags_of_schemas.cpp
  lint/baseline.cpp config/deployment.cpp config/help.cpp config/project_root.cpp
  config/tenant_scope.cpp)
target_link_libraries(syzygy_cli_settings PUBLIC syzygy_migration_rules PRIVATE syzygy_address_core syzygy_commit CLI11::CLI11 tomlplusplus::tomlplusplus
  syzygy_workflow_portable)

# The commands that work on files. The WebAssembly build sets SYZYGY_PORTABLE and ships this program; a native build makes it only for tests.
syzygy_library(syzygy_cli_portable
  context.cpp program.cpp
  commands/check.cpp commands/explain.cpp commands/init.cpp commands/lint.cpp commands/new.cpp commands/plan.cpp commands/split.cpp commands/withdraw.cpp
  lint/output.cpp lint/report.cpp
  output/check_report.cpp output/container.cpp output/line_diff.cpp output/progress_reporter.cpp output/question.cpp output/result.cpp output/row_report.cpp
  run/process_exit.cpp reason.cpp
  output/markdown.cpp)
target_link_libraries(syzygy_cli_portable PUBLIC syzygy_cli_settings syzygy_workflow_portable syzygy_verify_rules Boost::json)
if(SYZYGY_PORTABLE OR BUILD_TESTING)
  add_executable(syzygy-portable portable_main.cpp)
  target_link_libraries(syzygy-portable PRIVATE syzygy_cli_portable)
endif()
if(SYZYGY_PORTABLE)
  return()
endif()

syzygy_library(syzygy_cli
  daemon.cpp
  commands/abandon.cpp commands/audit.cpp commands/backfill.cpp commands/can_deploy.cpp commands/capture.cpp commands/doctor.cpp
  commands/drift.cpp commands/exec.cpp commands/guard.cpp commands/history.cpp commands/list.cpp
  commands/migrate.cpp commands/operator.cpp commands/presence.cpp commands/redo.cpp commands/run.cpp commands/schema.cpp
  commands/sidecar.cpp commands/status.cpp commands/target_command.cpp commands/verify.cpp commands/vote.cpp commands/wait.cpp
  commands/dropped.cpp commands/workload.cpp
  output/activity_report.cpp output/drift_report.cpp output/freshness.cpp output/gate_report.cpp output/json.cpp output/run_result.cpp output/target_report.cpp
  run/instance_reporter.cpp run/job_control.cpp run/sidecar_machine.cpp run/supervisor.cpp
  output/steps_json.cpp
  output/rehearsal_report.cpp
  each_tenant.cpp)
target_link_libraries(syzygy_cli PUBLIC syzygy_cli_portable syzygy_workflow syzygy_access)
add_executable(syzygy main.cpp)
target_link_libraries(syzygy PRIVATE syzygy_cli syzygy_grpc_log)
