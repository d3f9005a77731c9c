syzygy_library(syzygy_migration_source
  amended_files.cpp amendment.cpp backfill_marker.cpp captured.cpp
  atlas.cpp dbmate.cpp directives.cpp directory.cpp files.cpp flyway.cpp flyway_settings.cpp folders.cpp formats.cpp golang_migrate.cpp goose.cpp
  markers.cpp node_pg_migrate.cpp order.cpp other_tools.cpp placeholders.cpp plain.cpp refinery.cpp script.cpp sql_migrate.cpp sqlx.cpp supabase.cpp tern.cpp text.cpp
  detect.cpp drizzle.cpp new_migration.cpp writing.cpp search.cpp tern_template.cpp
  step_identity.cpp steps.cpp steps_file.cpp non_atomic.cpp
  released_steps.cpp steps_folding.cpp steps_grammar.cpp steps_sections.cpp orm.cpp project_orm.cpp
  java/java_migrations.cpp java/location_settings.cpp java/locations.cpp java/modules.cpp
  recorded_reads.cpp)
target_link_libraries(syzygy_migration_source PUBLIC syzygy_base syzygy_migration_sql
  PRIVATE syzygy_migration_schema fmt::fmt tomlplusplus::tomlplusplus)
