# Fuzz targets: what every reader promises of any bytes. In a build with SYZYGY_FUZZ (preset asan) each program is libFuzzer's, and the
# target `fuzzers` builds all of them; in any other each target's kept inputs (corpus/TARGET) are a ctest case of their own.
add_library(syzygy_fuzz STATIC target.cpp)
target_link_libraries(syzygy_fuzz PUBLIC syzygy_options syzygy_base)
if(SYZYGY_FUZZ)
  add_custom_target(fuzzers)
endif()

# syzygy_fuzz(NAME LINK lib... TARGETS target...): the targets that NAME.cpp registers.
function(syzygy_fuzz name)
  cmake_parse_arguments(ARG "" "" "LINK;TARGETS" ${ARGN})
  if(SYZYGY_FUZZ)
    add_executable(fuzz_${name} EXCLUDE_FROM_ALL ${name}.cpp libfuzzer.cpp)
    target_link_libraries(fuzz_${name} PRIVATE syzygy_fuzz ${ARG_LINK})
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers fuzz_${name})
    return()
  endif()
  add_executable(fuzz_${name}_corpus ${name}.cpp replay.cpp)
  target_link_libraries(fuzz_${name}_corpus PRIVATE syzygy_fuzz ${ARG_LINK})
  foreach(target IN LISTS ARG_TARGETS)
    add_test(NAME fuzz_${target} COMMAND fuzz_${name}_corpus ${target} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${target})
    set_tests_properties(fuzz_${target} PROPERTIES TIMEOUT 120 LABELS fuzz)
  endforeach()
endfunction()

syzygy_fuzz(base LINK syzygy_round TARGETS name encoding record)
syzygy_fuzz(migrations LINK syzygy_migration_plan syzygy_migration_rules TARGETS migration_text statements meaning conditions markers directory journal lint)
syzygy_fuzz(generated LINK syzygy_migration_rewrite TARGETS generated_sql)
syzygy_fuzz(workload LINK syzygy_workload_core TARGETS workload_file workload_statement)
syzygy_fuzz(placeholders LINK syzygy_migration_source TARGETS placeholders)
syzygy_fuzz(http LINK syzygy_http syzygy_wire syzygy_listen syzygy_proto
  TARGETS http_request route api_request event_id listen_address bearer)
syzygy_fuzz(store LINK syzygy_store PkgConfig::HIREDIS TARGETS store_address store_secret database_secret redis_url redis_reply)
syzygy_fuzz(settings LINK syzygy_cli_settings syzygy_client_places
  TARGETS syzygy_toml command_line duration endpoints baseline token_file)
syzygy_fuzz(daemon LINK syzygy_daemon_config TARGETS syzygyd_toml)
syzygy_fuzz(redaction LINK syzygy_api TARGETS redaction)
syzygy_fuzz(activity LINK syzygy_api TARGETS activity_record)
