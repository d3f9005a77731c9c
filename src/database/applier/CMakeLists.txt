syzygy_library(syzygy_applier
  applier.cpp catalog.cpp compare.cpp diagnosis.cpp election.cpp emptied_schema.cpp guarded_target.cpp progress.cpp repeat.cpp replicas.cpp setup.cpp
  copy_messages.cpp losses.cpp new_relations.cpp row_access.cpp statements.cpp target.cpp target_session.cpp tool_sessions.cpp
  backfill/control.cpp backfill/key_cursor.cpp backfill/loop.cpp backfill/pace.cpp backfill/page_cursor.cpp
  backfill/last_pass.cpp backfill/throttle.cpp backfill/worker.cpp
  execution/failure.cpp execution/lock_waiter.cpp execution/reporter.cpp execution/runner.cpp
  fence/break_glass.cpp fence/claimer.cpp fence/ddl_guard.cpp fence/fence_row.cpp fence/settler.cpp
  history/adopter.cpp history/editor.cpp history/errors.cpp history/local_steps.cpp history/reader.cpp history/tool_history.cpp
  history/writer.cpp
  steps/backfill_run.cpp steps/keeping_operation.cpp steps/keyed_backfill.cpp steps/legacy_swap.cpp steps/non_transactional.cpp steps/operation.cpp
  steps/paged_backfill.cpp steps/partition_indexes.cpp
  steps/statement_sender.cpp steps/tool_step.cpp steps/transactional.cpp steps/unit_runner.cpp steps/validation.cpp steps/validator.cpp
  backfill/rematch.cpp
  changes/change_keeper.cpp changes/keeping_triggers.cpp changes/step_writes.cpp
  counting/step_counter.cpp
  confinement.cpp history/build_records.cpp index_steps.cpp release_lock.cpp)
target_link_libraries(syzygy_applier PUBLIC syzygy_history syzygy_db_postgres syzygy_db_sqlite syzygy_migration_rewrite syzygy_migration_tenants)
