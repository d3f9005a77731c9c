# Splits a change into its pre- and post-deploy parts. The headers of libpg_query's trees need those of protobuf-c
# (headers only: its functions are in libpg_query).
syzygy_library(syzygy_migration_rewrite backfill.cpp bridge_pieces.cpp chunks.cpp column_pieces.cpp constraint_pieces.cpp
  deparse.cpp layout.cpp pieces.cpp split.cpp sqlite_pieces.cpp staged_write.cpp)
target_link_libraries(syzygy_migration_rewrite PUBLIC syzygy_migration_plan syzygy_migration_rules
  PRIVATE fmt::fmt pg_query)
