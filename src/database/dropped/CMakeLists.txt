foreach(name Entries Heirs Sources Moves Renumber Fold Statements Definition Overwrites Order Guards Queue Stop Batch Holds Forecast Conflicts Export Clean)
  string(TOLOWER ${name} file)
  list(APPEND block_files ${CMAKE_CURRENT_SOURCE_DIR}/changes/${file}.sql)
  list(APPEND block_constants k${name}Sql=${CMAKE_CURRENT_SOURCE_DIR}/changes/${file}.sql)
endforeach()
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/restore_sql_files.cpp)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -D OUT=${embedded} -D HEADER=dropped/changes/blocks.h -D NAMESPACE=syzygy::dropped "-DFILES=${block_constants}"
    -P ${CMAKE_SOURCE_DIR}/src/coordinator/transport/http/embed.cmake
  DEPENDS ${block_files} ${CMAKE_SOURCE_DIR}/src/coordinator/transport/http/embed.cmake
  VERBATIM)
add_custom_target(restore_sql_files DEPENDS ${embedded})
add_dependencies(generated restore_sql_files)
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

syzygy_library(syzygy_dropped
  column_restore.cpp copies.cpp definitions.cpp description.cpp destination.cpp filler.cpp lookup.cpp restore.cpp session.cpp table_restore.cpp
  protection.cpp differences.cpp kept_rows.cpp references.cpp new_table.cpp overwritten.cpp changes/blocks.cpp changes/findings.cpp
  changes/restore.cpp changes/surroundings.cpp ${embedded})
target_link_libraries(syzygy_dropped PUBLIC syzygy_db_postgres PRIVATE Boost::json fmt::fmt)
