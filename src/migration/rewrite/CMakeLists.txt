# Splits a change into its pre- and post-deploy parts. recipes/ has one recipe per file, and pieces/ their building blocks.
# patterns/ has the recipes for several statements.
syzygy_library(syzygy_migration_rewrite bridge.cpp chunks.cpp conversion.cpp
  deparse.cpp layout.cpp own_transactions.cpp preconditions.cpp schedule.cpp split.cpp
  staged_write.cpp purpose.cpp split_verdict.cpp lineage.cpp
  draft.cpp draft_checks.cpp draft_text.cpp
  missing_steps.cpp steps_binding.cpp steps_layout.cpp undo.cpp
  refusals.cpp restate.cpp swap.cpp
  bridged_tables.cpp rerunnable_indexes.cpp
  answers.cpp origins.cpp move.cpp reverses.cpp
  opened_rows.cpp renames_in_routines.cpp
  context.cpp piece.cpp reversal.cpp rewriter.cpp
  pieces/bridge_pieces.cpp pieces/column_fills.cpp pieces/column_pieces.cpp pieces/constraint_pieces.cpp
  pieces/derived_pieces.cpp pieces/follower_pieces.cpp pieces/moved_pieces.cpp
  recipes/add_column.cpp recipes/add_constraint.cpp recipes/add_key.cpp recipes/change_type.cpp
  recipes/change_type_in_place.cpp recipes/clean_rows.cpp recipes/create_index.cpp recipes/drop_column.cpp
  recipes/drop_default.cpp recipes/drop_index.cpp recipes/fill_columns.cpp recipes/rename_column.cpp
  recipes/rename_table.cpp recipes/set_default.cpp recipes/set_not_null.cpp recipes/sqlite_add_column.cpp
  recipes/sqlite_drop_column.cpp recipes/sqlite_rename.cpp recipes/sqlite_unique_index.cpp
  fill_answers.cpp
  patterns/absent_drops.cpp patterns/conditional_additions.cpp patterns/disabled_triggers.cpp
  patterns/enum_replacement.cpp patterns/guarded_blocks.cpp patterns/kept_keys.cpp patterns/no_ops.cpp
  patterns/postponed_renames.cpp patterns/recreated_indexes.cpp patterns/replaced_indexes.cpp
  patterns/late_definitions.cpp recipes/move_to_table.cpp safe_stages.cpp table_bridge.cpp unreleased.cpp pieces/constant_fills.cpp
  assumed_unused.cpp late_archives.cpp)
target_link_libraries(syzygy_migration_rewrite PUBLIC syzygy_migration_plan syzygy_migration_rules
  PRIVATE fmt::fmt pg_query)
