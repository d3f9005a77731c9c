add_library(migration_servers_suite STATIC suite.cpp)
target_link_libraries(migration_servers_suite PUBLIC syzygy_options syzygy_applier syzygy_test_support
  SQLite3::SQLite3 GTest::gtest)

syzygy_test(migration_servers_test WHOLE PARTS migration_effects_oracle_test=Effects* LABELS servers
  LINK migration_servers_suite
  SOURCES both_test.cpp compare_test.cpp effects_oracle_test.cpp foreign_test.cpp locks_test.cpp one_message_test.cpp outside_test.cpp
    postgres_test.cpp sqlite_test.cpp)
syzygy_label(claims migration_effects_oracle_test)

if(SYZYGY_KILL_POINTS)
  add_executable(kill_client kill_client.cpp)
  target_link_libraries(kill_client PRIVATE migration_servers_suite)
  target_sources(migration_servers_test PRIVATE kill_test.cpp)
  add_dependencies(migration_servers_test kill_client)
endif()
