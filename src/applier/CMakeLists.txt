syzygy_library(syzygy_applier
  adopt.cpp applier.cpp apply.cpp claim.cpp compare.cpp ddl_guard.cpp failure.cpp guarded_target.cpp lock_wait.cpp progress.cpp
  record_by_hand.cpp repeat.cpp replicas.cpp settle.cpp statements.cpp target.cpp transaction.cpp
  emptied_schema.cpp new_table.cpp
  backfill/control.cpp backfill/key_choice.cpp backfill/key_cursor.cpp backfill/loop.cpp backfill/pace.cpp backfill/page_cursor.cpp
  backfill/throttle.cpp backfill/worker.cpp
  steps/backfill.cpp steps/legacy_swap.cpp steps/non_transactional.cpp steps/transactional.cpp steps/validation.cpp
  catalog.cpp local_steps.cpp)
target_link_libraries(syzygy_applier PUBLIC syzygy_history syzygy_db_postgres syzygy_db_sqlite syzygy_migration_rewrite)
