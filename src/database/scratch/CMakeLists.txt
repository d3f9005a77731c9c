syzygy_library(syzygy_scratch
  isolation.cpp migrator.cpp postgres_programs.cpp scratch.cpp server_guard.cpp temporary_directory.cpp temporary_server.cpp)
target_link_libraries(syzygy_scratch PUBLIC syzygy_db_postgres syzygy_migration_plan PRIVATE syzygy_migration_rewrite fmt::fmt)
