set(shared_sql ledger locks copies copy_readers plan_copies take_copy change_log change_triggers watch_changes change_reads description
  counts constraints release_locks)
list(TRANSFORM shared_sql REPLACE ".+" "${CMAKE_SOURCE_DIR}/client/python/syzygy_client/shared_sql/\\0.sql")
list(TRANSFORM shared_sql PREPEND "kSharedSql=" OUTPUT_VARIABLE constants)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/shared_sql_files.cpp)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -D OUT=${embedded} -D HEADER=db/shared_sql.h -D NAMESPACE=syzygy::db "-DFILES=${constants}"
    -P ${CMAKE_SOURCE_DIR}/src/coordinator/transport/http/embed.cmake
  DEPENDS ${shared_sql} ${CMAKE_SOURCE_DIR}/src/coordinator/transport/http/embed.cmake
  VERBATIM)
add_custom_target(shared_sql_files DEPENDS ${embedded})
add_dependencies(generated shared_sql_files)

syzygy_library(syzygy_db driver.cpp pacing.cpp quote.cpp shared_sql.cpp table_locks.cpp ${embedded})
target_link_libraries(syzygy_db PUBLIC syzygy_base syzygy_migration_effects syzygy_migration_graph syzygy_migration_rules)

syzygy_library(syzygy_db_postgres
  postgres/advice.cpp postgres/split_support.cpp postgres/backfilling.cpp postgres/connect.cpp postgres/ddl_guard.cpp postgres/doctor.cpp postgres/driver.cpp postgres/estimate.cpp
  postgres/legacy_swap.cpp postgres/locks.cpp postgres/message.cpp postgres/password_command.cpp postgres/recovery.cpp postgres/session.cpp
  postgres/transactions.cpp postgres/visibility.cpp postgres/watch.cpp postgres/dependency_graph.cpp postgres/create_database.cpp postgres/dependents.cpp
  postgres/error_class.cpp postgres/row_guard.cpp postgres/keeping.cpp postgres/partition_indexes.cpp
  postgres/change_log.cpp
  postgres/counting.cpp postgres/lock_log.cpp postgres/reading.cpp
  postgres/confining.cpp postgres/read_ahead.cpp postgres/session_reuse.cpp)
target_link_libraries(syzygy_db_postgres PUBLIC syzygy_db syzygy_address syzygy_migration_rewrite PRIVATE fmt::fmt Boost::json PkgConfig::PQ Threads::Threads)

syzygy_library(syzygy_db_sqlite sqlite/backfilling.cpp sqlite/driver.cpp)
target_link_libraries(syzygy_db_sqlite PUBLIC syzygy_db PRIVATE syzygy_address SQLite3::SQLite3)
