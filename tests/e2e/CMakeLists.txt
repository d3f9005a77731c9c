# End-to-end tests: real processes, real servers. Every test_*.py below this folder is a CTest test: gate/test_run.py is e2e_gate_run,
# so ./dev test e2e_gate_ runs one feature. A new module needs no entry here. The labels are defined in tests/CMakeLists.txt.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
option(SYZYGY_FORBID_SKIPS "Fail a module that skips a test; set by the long preset" OFF)

# e2e_command(NAME ARGUMENT...): runs Python in the virtual environment under build/, with SYZYGY and SYZYGYD naming the programs.
function(e2e_command name)
  set(labels python server e2e)
  set(venv build/venv)
  if(name IN_LIST core_tests)
    list(PREPEND venv --core)
  else()
    list(APPEND labels full-venv)
  endif()
  add_test(NAME ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
    COMMAND ${Python3_EXECUTABLE} -B tests/e2e/in_venv.py ${venv} -B ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT 1800 COST 20 LABELS "${labels}"
    ENVIRONMENT "SYZYGYD=$<TARGET_FILE:syzygyd>;SYZYGY=$<TARGET_FILE:syzygy>")
endfunction()

# e2e_python(NAME MODULE [VARIABLE=VALUE...]): one unittest module.
function(e2e_python name module)
  e2e_command(${name} -m unittest -v ${module})
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT ${ARGN})
  if(SYZYGY_FORBID_SKIPS AND NOT name MATCHES "^e2e_django_")  # ./dev check django has the same rule across versions of Django
    set_tests_properties(${name} PROPERTIES FAIL_REGULAR_EXPRESSION "OK \\(skipped=")
  endif()
endfunction()

file(GLOB_RECURSE modules CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} test_*.py)
list(FILTER modules EXCLUDE REGEX "^(fixtures|kubernetes|mysql|django_packages|pgbouncer|rails)/")  # all but the first are checks of their own
list(TRANSFORM modules REPLACE "\\.py$" "")
foreach(module IN LISTS modules)
  string(REGEX REPLACE "(^|/)test_" "\\1" name ${module})
  string(REPLACE / _ name e2e_${name})
  string(REPLACE / . module tests.e2e.${module})
  e2e_python(${name} ${module})
  if(name MATCHES "^e2e_django_")
    syzygy_label(django ${name})
  elseif(name MATCHES "^e2e_dashboard_")
    syzygy_label(browser ${name})
  elseif(name MATCHES "^e2e_verify_")
    syzygy_label(verify ${name})
  endif()
endforeach()

# The suite runs only a sample of these (support/size.py).
foreach(module check.test_advice_oracle gate.test_repeatables split.test_moves_oracle split.test_oracle split.test_patterns_oracle
    steps.test_format tenants.test_oracle split.test_keys_oracle split.test_control_oracle split.test_release_pairs split.test_catalog_oracle
    split.test_between_oracle)
  string(REPLACE .test_ _ name e2e_${module}_long)
  e2e_python(${name} tests.e2e.${module} SYZYGY_LONG=1)
  syzygy_label(long ${name})
endforeach()
e2e_python(e2e_daemon_restart_every_moment tests.e2e.daemon.test_restart SYZYGY_LONG=1)
e2e_python(e2e_daemon_hostile_long tests.e2e.daemon.test_hostile SYZYGY_LONG=1)
e2e_command(e2e_kill_loop -m tests.e2e.kill_loop --rounds 12 --seed 1 --state ${CMAKE_BINARY_DIR}/kill-loop)
e2e_command(compare -m tests.compare.run)

set_property(TEST e2e_cli_portable APPEND PROPERTY ENVIRONMENT SYZYGY_PORTABLE=$<TARGET_FILE:syzygy-portable>)
set_property(TEST e2e_tooling_install APPEND PROPERTY ENVIRONMENT BUILD=${CMAKE_BINARY_DIR} CXX=${CMAKE_CXX_COMPILER} CC=${CMAKE_C_COMPILER})

# e2e_daemon_disk_full mounts a small disk, which not every container may.
syzygy_label(long e2e_daemon_restart_every_moment e2e_daemon_hostile_long e2e_daemon_disk_full)
syzygy_label(compare compare)

syzygy_label(needs-migration-tools e2e_formats_tools e2e_formats_flyway e2e_formats_oracle e2e_formats_steps e2e_verify_clients compare)
syzygy_label(needs-drizzle e2e_formats_oracle e2e_formats_steps)
syzygy_label(needs-alembic e2e_capture_oracle e2e_capture_alembic e2e_capture_sources e2e_capture_ordinary_changes e2e_docs_pages)
syzygy_label(needs-prisma e2e_capture_ordinary_changes)
syzygy_label(needs-helm e2e_deploy_charts)
syzygy_label(needs-app-servers e2e_django_presence)
syzygy_label(needs-task-queue e2e_django_workers)

# These test scripts, documents and other tools. What e2e_tooling_install links against the library would have to be instrumented too.
syzygy_label(no-sanitizer e2e_capture_ordinary_changes e2e_daemon_proxies e2e_deploy_charts e2e_deploy_ci e2e_deploy_files e2e_deploy_grafana
  e2e_docs_architecture e2e_docs_examples e2e_docs_metrics e2e_docs_pages e2e_docs_recipes e2e_docs_references e2e_formats_oracle e2e_formats_tools
  e2e_gate_team_year e2e_tooling_corpus e2e_tooling_dev e2e_tooling_install e2e_tooling_tidy_changes e2e_tooling_tidy_tests e2e_tooling_wasm_hosts
  e2e_tooling_wasm_paths)
# These depend on leases and timeouts that a program twenty times slower does not meet.
syzygy_label(no-tsan e2e_capture_oracle e2e_daemon_hostile e2e_daemon_replicas e2e_daemon_restart e2e_daemon_restored_store e2e_daemon_store_secrets
  e2e_daemon_store_trouble e2e_gate_continuous_delivery e2e_gate_releases e2e_kill_loop e2e_migrate_fault_oracle e2e_migrate_guard
  e2e_migrate_interrupted e2e_migrate_recovery e2e_tenants_oracle e2e_appliers_interruptions e2e_appliers_settings e2e_appliers_traffic)
# These spend their time in code that has one thread.
syzygy_label(no-tsan e2e_backfill_oracle e2e_check_advice_oracle e2e_check_answers e2e_check_drop_oracle e2e_check_lint e2e_cli_bad_input e2e_cli_json
  e2e_cli_local e2e_daemon_row_data e2e_dropped_restore_oracle e2e_formats_directories e2e_migrate_advice e2e_migrate_disagreement e2e_migrate_plan
  e2e_migrate_real_shapes e2e_schema_down e2e_schema_drift e2e_schema_drift_oracle e2e_schema_rows e2e_schema_rows_oracle e2e_schema_schema_file
  e2e_split_branch e2e_split_keys e2e_split_oracle e2e_split_recipes e2e_split_recovery e2e_split_released e2e_split_stages e2e_split_triggers
  e2e_split_fill_oracle e2e_split_verification e2e_split_writes e2e_steps_oracle e2e_verify_clients e2e_verify_findings e2e_verify_scratch)
