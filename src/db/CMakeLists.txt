syzygy_library(syzygy_db driver.cpp pacing.cpp quote.cpp table_locks.cpp)
target_link_libraries(syzygy_db PUBLIC syzygy_base syzygy_migration_sql syzygy_migration_rules)

syzygy_library(syzygy_db_postgres
  postgres/advice.cpp postgres/backfill.cpp postgres/connect.cpp postgres/ddl_guard.cpp postgres/doctor.cpp postgres/driver.cpp postgres/estimate.cpp
  postgres/legacy_swap.cpp postgres/locks.cpp postgres/message.cpp postgres/recovery.cpp postgres/session.cpp postgres/transactions.cpp
  postgres/visibility.cpp postgres/watch.cpp)
target_link_libraries(syzygy_db_postgres PUBLIC syzygy_db syzygy_address syzygy_migration_rewrite PRIVATE fmt::fmt PkgConfig::PQ Threads::Threads)

syzygy_library(syzygy_db_sqlite sqlite/driver.cpp)
target_link_libraries(syzygy_db_sqlite PUBLIC syzygy_db PRIVATE syzygy_address SQLite::SQLite3)
