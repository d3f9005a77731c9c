syzygy_library(syzygy_rows changes.cpp constraints.cpp planner.cpp queries.cpp row_check.cpp tables.cpp bridges.cpp)
target_link_libraries(syzygy_rows PUBLIC syzygy_db_postgres syzygy_migration_plan PRIVATE syzygy_migration_effects syzygy_migration_rewrite fmt::fmt)
