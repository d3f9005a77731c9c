# The SQL of our own tables, which the Python client carries, too: its package has to hold the file.
set(LEDGER ${CMAKE_SOURCE_DIR}/client/python/syzygy_client/ledger.sql)
set(LEDGER_SQL ${CMAKE_CURRENT_BINARY_DIR}/ledger_sql.cpp)
add_custom_command(OUTPUT ${LEDGER_SQL}
  COMMAND ${CMAKE_COMMAND} -D OUT=${LEDGER_SQL} -D HEADER=history/ledger_sql.h -D NAMESPACE=syzygy::migration "-DFILES=kLedgerSql=${LEDGER}"
    -P ${CMAKE_SOURCE_DIR}/src/transport/http/embed.cmake
  DEPENDS ${LEDGER} ${CMAKE_SOURCE_DIR}/src/transport/http/embed.cmake
  VERBATIM)

add_custom_target(ledger_sql DEPENDS ${LEDGER_SQL})
add_dependencies(generated ledger_sql)

syzygy_library(syzygy_history
  foreign.cpp ledger.cpp records.cpp
  foreign/atlas.cpp foreign/by_row.cpp foreign/dbmate.cpp foreign/flyway.cpp foreign/golang_migrate.cpp foreign/goose.cpp foreign/prisma.cpp foreign/refinery.cpp
  foreign/sqlx.cpp foreign/tern.cpp foreign/tools.cpp ${LEDGER_SQL})
target_link_libraries(syzygy_history PUBLIC syzygy_db syzygy_migration_source)
