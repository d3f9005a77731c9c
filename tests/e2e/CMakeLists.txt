# End-to-end tests: real processes, real servers. Those in Python share one virtual environment under build/.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)

# e2e_python(NAME MODULE [VARIABLE=VALUE...]): one Python test module. The first to run may have to make the environment.
function(e2e_python name module)
  add_test(NAME ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
    COMMAND ${Python3_EXECUTABLE} -B tests/e2e/in_venv.py build/venv -B -m unittest -v ${module})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 COST 20 LABELS "python;server;e2e" ENVIRONMENT "${ARGN}")
endfunction()

e2e_python(e2e_django_package tests.e2e.django.test_package)
e2e_python(e2e_django_migrate tests.e2e.django.test_migrate SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_django_rounds tests.e2e.django.test_rounds SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_django_presence tests.e2e.django.test_presence SYZYGYD=$<TARGET_FILE:syzygyd>)
e2e_python(e2e_django_contract tests.e2e.django.test_contract SYZYGYD=$<TARGET_FILE:syzygyd>)
e2e_python(e2e_django_tls tests.e2e.django.test_tls SYZYGYD=$<TARGET_FILE:syzygyd>)
e2e_python(e2e_django_lint tests.e2e.django.test_lint SYZYGY=$<TARGET_FILE:syzygy>)
foreach(module stage_inference stage_split stage_oracle stages)
  e2e_python(e2e_django_${module} tests.e2e.django.test_${module} SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
  set_tests_properties(e2e_django_${module} PROPERTIES LABELS "python;server;e2e;django")
endforeach()
set_tests_properties(e2e_django_package e2e_django_rounds e2e_django_migrate e2e_django_presence e2e_django_contract e2e_django_tls e2e_django_lint PROPERTIES LABELS "python;server;e2e;django")
set_tests_properties(e2e_django_rounds PROPERTIES TIMEOUT 900)  # nine minutes beside five other tests on two cores
e2e_python(e2e_django_oracle tests.e2e.django.test_oracle SYZYGYD=$<TARGET_FILE:syzygyd>)
e2e_python(e2e_django_applier tests.e2e.django.test_applier SYZYGYD=$<TARGET_FILE:syzygyd>)
e2e_python(e2e_django_gate tests.e2e.django.test_gate SYZYGYD=$<TARGET_FILE:syzygyd>)
set_tests_properties(e2e_django_oracle e2e_django_applier e2e_django_gate PROPERTIES LABELS "python;server;e2e;django")
e2e_python(e2e_restart tests.e2e.test_restart SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_restart_every_moment tests.e2e.test_restart SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy> SYZYGY_LONG=1)
set_tests_properties(e2e_restart_every_moment PROPERTIES LABELS "python;e2e;long" TIMEOUT 1200)
e2e_python(e2e_hostile tests.e2e.test_hostile SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_hostile_long tests.e2e.test_hostile SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy> SYZYGY_LONG=1)
set_tests_properties(e2e_hostile_long PROPERTIES LABELS "python;e2e;long")
e2e_python(e2e_replicas tests.e2e.test_replicas SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
# A few rounds of what ./dev kill-loop does for longer.
add_test(NAME e2e_kill_loop WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  COMMAND ${Python3_EXECUTABLE} -B tests/e2e/in_venv.py build/venv -B -m tests.e2e.kill_loop --rounds 12 --state ${CMAKE_BINARY_DIR}/kill-loop)
set_tests_properties(e2e_kill_loop PROPERTIES TIMEOUT 600 LABELS "python;server;e2e"
  ENVIRONMENT "SYZYGYD=$<TARGET_FILE:syzygyd>;SYZYGY=$<TARGET_FILE:syzygy>")
e2e_python(e2e_store_command tests.e2e.test_store_command SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_store_trouble tests.e2e.test_store_trouble SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
# Mounts a small disk, which not every container may.
e2e_python(e2e_disk_full tests.e2e.test_disk_full SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
set_tests_properties(e2e_disk_full PROPERTIES LABELS "python;e2e;long")
e2e_python(e2e_restore tests.e2e.test_restore SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_docs tests.e2e.test_docs SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_deploy tests.e2e.test_deploy SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_charts tests.e2e.test_charts SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_grafana tests.e2e.test_grafana SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_oncall tests.e2e.test_oncall SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_teams tests.e2e.test_teams SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
foreach(module activity activity_reporter row_data store_secrets database_secrets proxies)
  e2e_python(e2e_${module} tests.e2e.test_${module} SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
endforeach()
foreach(module workload_export unused_for)
  e2e_python(e2e_${module} tests.e2e.test_${module} SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
endforeach()
e2e_python(e2e_ci tests.e2e.test_ci SYZYGY=$<TARGET_FILE:syzygy>)
if(SYZYGY_ONCE)
  e2e_python(e2e_dev tests.e2e.test_dev)
endif()
if(NOT SYZYGY_SANITIZE)  # what links against the installed library would have to be instrumented, too
  e2e_python(e2e_install tests.e2e.test_install SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>
    BUILD=${CMAKE_BINARY_DIR} CXX=${CMAKE_CXX_COMPILER} CC=${CMAKE_C_COMPILER})
endif()
foreach(module advice lint migrate operators doctor bad_input names databases guard split plan regions signals interrupted)
  e2e_python(e2e_cli_${module} tests.e2e.test_cli_${module} SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
endforeach()
foreach(module local recovery json)
  e2e_python(e2e_cli_${module} tests.e2e.test_cli_${module} SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
endforeach()
set(gate_programs SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_continuous_delivery tests.e2e.test_continuous_delivery ${gate_programs})
if(SYZYGY_ONCE)  # tests/package builds it only then
  list(APPEND gate_programs OLDER=$<TARGET_FILE:older>)
endif()
e2e_python(e2e_gate tests.e2e.test_gate ${gate_programs})
e2e_python(e2e_cli_branch tests.e2e.test_cli_branch SYZYGY=$<TARGET_FILE:syzygy>)
foreach(module recovery released stages verification writes)
  e2e_python(e2e_cli_split_${module} tests.e2e.test_cli_split_${module} SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
endforeach()
foreach(module clients findings scratch)
  e2e_python(e2e_verify_${module} tests.e2e.verify.test_${module} SYZYGY=$<TARGET_FILE:syzygy>)
endforeach()
e2e_python(e2e_split_oracle tests.e2e.test_split_oracle SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_backfill_oracle tests.e2e.test_backfill_oracle SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_applier_production tests.e2e.test_applier_production SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_backfill tests.e2e.test_backfill SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_fault_oracle tests.e2e.test_fault_oracle SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
# What docs/comparison.md says of others, and of us beside them (./dev compare): a leg of its own. Of us e2e_django_rounds says it every day.
add_test(NAME compare WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  COMMAND ${Python3_EXECUTABLE} -B tests/e2e/in_venv.py build/venv -B -m tests.compare.run)
set_tests_properties(compare PROPERTIES TIMEOUT 1800 LABELS "python;e2e;longest"
  ENVIRONMENT "SYZYGYD=$<TARGET_FILE:syzygyd>;SYZYGY=$<TARGET_FILE:syzygy>")
# Runs the other migration tools (support/tools.py).
e2e_python(e2e_tools tests.e2e.test_tools SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_format_oracle tests.e2e.test_format_oracle SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
e2e_python(e2e_cli_formats tests.e2e.test_cli_formats SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy>)
# These need only the standard library, chromium, chromedriver and redis-server.
foreach(module activity dashboard on_call states)
  add_test(NAME e2e_dashboard_${module} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
    COMMAND ${Python3_EXECUTABLE} -B -m unittest -v tests.e2e.dashboard.test_${module})
  set_tests_properties(e2e_dashboard_${module} PROPERTIES TIMEOUT 300 LABELS "python;browser;e2e" COST 30
    ENVIRONMENT "SYZYGYD=$<TARGET_FILE:syzygyd>;SYZYGY=$<TARGET_FILE:syzygy>")
endforeach()
# Those that take longest start first, also where ctest knows no times yet; the very first makes what the others then find.
set_tests_properties(e2e_tools PROPERTIES COST 200)
set_tests_properties(e2e_replicas e2e_restore e2e_django_rounds e2e_django_migrate e2e_store_trouble e2e_cli_split PROPERTIES COST 60)
set_tests_properties(e2e_django_lint e2e_cli_migrate e2e_django_package PROPERTIES COST 30)
