syzygy_library(syzygy_applier
  adopt.cpp applier.cpp apply.cpp claim.cpp compare.cpp ddl_guard.cpp guarded_target.cpp lock_wait.cpp record_begun.cpp repeat.cpp target.cpp
  steps/backfill.cpp steps/legacy_swap.cpp steps/non_transactional.cpp steps/validation.cpp)
target_link_libraries(syzygy_applier PUBLIC syzygy_history syzygy_db_postgres syzygy_db_sqlite syzygy_migration_rewrite)
