syzygy_library(syzygy_dropped
  column_restore.cpp copies.cpp definitions.cpp description.cpp destination.cpp filler.cpp lookup.cpp restore.cpp session.cpp table_restore.cpp
  protection.cpp differences.cpp kept_rows.cpp references.cpp new_table.cpp)
target_link_libraries(syzygy_dropped PUBLIC syzygy_db_postgres PRIVATE Boost::json fmt::fmt)
