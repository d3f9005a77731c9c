# Splits a change into its pre- and post-deploy parts.
syzygy_library(syzygy_migration_rewrite backfill.cpp bridge.cpp bridge_pieces.cpp chunks.cpp column_pieces.cpp constraint_pieces.cpp conversion.cpp
  deparse.cpp fill_pieces.cpp layout.cpp own_transactions.cpp pieces.cpp preconditions.cpp rename_pieces.cpp schedule.cpp split.cpp sqlite_pieces.cpp
  staged_write.cpp type_pieces.cpp derived_pieces.cpp purpose.cpp split_verdict.cpp lineage.cpp
  draft.cpp draft_checks.cpp draft_text.cpp enum_replacement.cpp
  missing_steps.cpp steps_binding.cpp steps_layout.cpp undo.cpp
  follower_pieces.cpp refusals.cpp postponed_renames.cpp restate.cpp swap.cpp
  bridged_tables.cpp no_ops.cpp rerunnable_indexes.cpp
  answers.cpp origins.cpp
  cleanup_pieces.cpp column_fills.cpp opened_rows.cpp renames_in_routines.cpp)
target_link_libraries(syzygy_migration_rewrite PUBLIC syzygy_migration_plan syzygy_migration_rules
  PRIVATE fmt::fmt pg_query)
