# Compiles the product in few, large units. Most of the compiler's time goes into instantiating the same templates in each unit, so this saves a
# third of it. With many cores, the build would wait for the largest unit instead. Included after all targets are defined.
include(ProcessorCount)
ProcessorCount(cores)
set(pays_off OFF)
if(SYZYGY_BUILT_ONCE AND cores LESS_EQUAL 8)
  set(pays_off ON)
endif()
option(SYZYGY_LARGE_UNITS "In a unity build, compile each library or group of libraries as one unit" ${pays_off})
if(NOT SYZYGY_LARGE_UNITS)
  return()
endif()

file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/empty.cpp CONTENT "")  # CMake requires a source in each library

# compile_together(HOST GUEST...): moves the guests' sources into the library HOST, which none of them may link.
function(compile_together host)
  foreach(guest IN LISTS ARGN)
    get_target_property(directory ${guest} SOURCE_DIR)
    get_target_property(sources ${guest} SOURCES)
    set_target_properties(${guest} PROPERTIES SOURCES ${CMAKE_BINARY_DIR}/empty.cpp)
    foreach(source IN LISTS sources)
      get_source_file_property(options ${directory}/${source} TARGET_DIRECTORY ${guest} COMPILE_OPTIONS)
      # A file's own options, and the rule that generates a file, apply only in the guest's directory.
      if(options OR IS_ABSOLUTE ${source})
        set_property(TARGET ${guest} APPEND PROPERTY SOURCES ${source})
      else()
        target_sources(${host} PRIVATE ${directory}/${source})
      endif()
    endforeach()
    get_target_property(libraries ${guest} LINK_LIBRARIES)
    target_link_libraries(${host} PRIVATE ${guest} ${libraries})
    target_link_libraries(${guest} INTERFACE $<LINK_ONLY:${host}>)
  endforeach()
endfunction()

# A program that links one library of a group gets all of them, so a group holds only libraries that the same programs use.
compile_together(syzygy_daemon syzygy_api syzygy_daemon_config syzygy_engine syzygy_grpc syzygy_http syzygy_listen syzygy_notify syzygy_store syzygy_wire)
compile_together(syzygy_rehearsal syzygy_applier syzygy_capture syzygy_capture_core syzygy_db syzygy_db_postgres syzygy_db_sqlite syzygy_dropped
  syzygy_history syzygy_rows syzygy_schema syzygy_schema_core syzygy_scratch syzygy_verify syzygy_workload syzygy_workload_core)
compile_together(syzygy_cli syzygy_workflow)
compile_together(syzygy_migration_plan syzygy_migration_effects syzygy_migration_graph syzygy_migration_schema syzygy_migration_stage)
compile_together(syzygy_cli_portable syzygy_capture_files syzygy_cli_settings syzygy_workflow_portable)

syzygy_product_targets(targets)
set_target_properties(${targets} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
