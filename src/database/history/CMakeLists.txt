syzygy_library(syzygy_history
  backfill_record.cpp backfill_table.cpp
  captured_table.cpp foreign.cpp ledger.cpp record_ahead.cpp records.cpp undo_record.cpp
  foreign/atlas.cpp foreign/by_row.cpp foreign/dbmate.cpp foreign/flyway.cpp foreign/golang_migrate.cpp foreign/goose.cpp foreign/prisma.cpp foreign/refinery.cpp
  new_table.cpp foreign/drizzle.cpp foreign/supabase.cpp
  foreign/sqlx.cpp foreign/tern.cpp foreign/tools.cpp deployment_record.cpp
  excused_record.cpp)
target_link_libraries(syzygy_history PUBLIC syzygy_db syzygy_migration_plan syzygy_migration_source PRIVATE syzygy_migration_rewrite)
