# `syzygy`: the command line client. All but main() is a library, so that its pure parts can be tested.
# What people write for it: flags, syzygy.toml, the baseline. Without gRPC and databases.
syzygy_library(syzygy_cli_settings
  command_line.cpp configuration.cpp flags.cpp flags_of_files.cpp flags_of_operators.cpp flags_of_runs.cpp lint/baseline.cpp)
target_link_libraries(syzygy_cli_settings PUBLIC syzygy_migration_rules PRIVATE syzygy_address CLI11::CLI11 tomlplusplus::tomlplusplus)

syzygy_library(syzygy_cli
  audit.cpp awaited.cpp break_glass.cpp check.cpp child.cpp commands.cpp convert.cpp doctor.cpp driver.cpp ending.cpp exec.cpp exit_codes.cpp guard.cpp history.cpp
  json.cpp line_diff.cpp migrate.cpp migrations.cpp narrator.cpp operator.cpp plan.cpp
  presence.cpp progress.cpp retyped.cpp sidecar.cpp sidecar_machine.cpp split.cpp status.cpp target_command.cpp vote.cpp wait.cpp words.cpp
  lint/catalogue.cpp lint/directory.cpp lint/explain.cpp lint/git.cpp lint/lint.cpp lint/output.cpp)
target_link_libraries(syzygy_cli PUBLIC syzygy_cli_settings syzygy_access syzygy_client syzygy_migration_plan syzygy_migration_rewrite syzygy_migration_rules
  syzygy_applier fmt::fmt Boost::json Boost::url
  PRIVATE PkgConfig::PQ)
add_executable(syzygy main.cpp)
target_link_libraries(syzygy PRIVATE syzygy_cli)
