# What is known of the database: built from the migrations in their order, asked by the stages, the plan, the rules and
# the split.
syzygy_library(syzygy_migration_schema attachments.cpp changes.cpp definitions.cpp known_table.cpp names.cpp overloads.cpp privileges.cpp replay.cpp routine.cpp schema.cpp
  search_path.cpp table_facts.cpp triggers.cpp types.cpp used_columns.cpp unique_keys.cpp key_actions.cpp indirect_writes.cpp
  keyed_rows.cpp protections.cpp protection_tracker.cpp)
target_link_libraries(syzygy_migration_schema PUBLIC syzygy_base syzygy_migration_sql)
