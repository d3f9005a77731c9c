# What needs no database: descriptions, their text and their comparison.
syzygy_library(syzygy_schema_core compare.cpp description.cpp postgres_text.cpp sqlite_text.cpp)
target_link_libraries(syzygy_schema_core PUBLIC syzygy_base syzygy_migration_sql PRIVATE fmt::fmt)

syzygy_library(syzygy_schema
  catalog.cpp down.cpp down_findings.cpp drift.cpp postgres_catalog.cpp postgres_queries.cpp privileges.cpp replay.cpp schema_file.cpp sqlite_catalog.cpp
  protection_history.cpp steps.cpp unfinished_change.cpp)
target_link_libraries(syzygy_schema PUBLIC syzygy_schema_core syzygy_scratch syzygy_applier syzygy_migration_rules PRIVATE fmt::fmt)
