syzygy_library(syzygy_verify
  checker.cpp findings.cpp migrator.cpp observation.cpp plan_facts.cpp repair.cpp scratch.cpp server_guard.cpp steps.cpp verify.cpp
  isolation.cpp conflict_target.cpp row_copies.cpp)
target_link_libraries(syzygy_verify PUBLIC syzygy_workload syzygy_db_postgres syzygy_migration_plan syzygy_migration_rules
  PRIVATE syzygy_migration_rewrite fmt::fmt)
