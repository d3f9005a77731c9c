# Splits a change into its pre- and post-deploy parts. The top has the entry points, and the types that every phase uses.
syzygy_library(syzygy_migration_rewrite context.cpp draft.cpp missing_steps.cpp piece.cpp purpose.cpp split.cpp
  # Choose: cuts a file into statements, and gives each to its recipe
  choose/assumed_unused.cpp choose/chunks.cpp choose/own_transactions.cpp choose/rerunnable_indexes.cpp choose/restate.cpp
  choose/early_fills.cpp choose/rewriter.cpp choose/safe_stages.cpp choose/unreleased.cpp
  # Choose: the recipes for several statements
  patterns/absent_drops.cpp patterns/conditional_additions.cpp patterns/disabled_triggers.cpp patterns/enum_replacement.cpp
  patterns/guarded_blocks.cpp patterns/kept_keys.cpp patterns/late_definitions.cpp patterns/no_ops.cpp patterns/postponed_renames.cpp
  patterns/recreated_indexes.cpp patterns/replaced_indexes.cpp patterns/view_index_drops.cpp
  # Rewrite: one recipe per file
  recipes/add_column.cpp recipes/add_constraint.cpp recipes/add_key.cpp recipes/change_type.cpp recipes/change_type_in_place.cpp
  recipes/clean_rows.cpp recipes/create_index.cpp recipes/drop_column.cpp recipes/drop_default.cpp recipes/drop_index.cpp
  recipes/fill_columns.cpp recipes/move_to_table.cpp recipes/rename_column.cpp recipes/rename_table.cpp recipes/set_default.cpp
  recipes/set_not_null.cpp recipes/sqlite_add_column.cpp recipes/sqlite_drop_column.cpp recipes/sqlite_rename.cpp
  recipes/sqlite_unique_index.cpp
  # Rewrite: the steps that recipes share
  pieces/bridge_pieces.cpp pieces/column_fills.cpp pieces/column_pieces.cpp pieces/constant_fills.cpp pieces/constraint_pieces.cpp
  pieces/derived_pieces.cpp pieces/follower_pieces.cpp pieces/moved_pieces.cpp
  pieces/both_stages.cpp pieces/lookup_triggers.cpp pieces/required_fills.cpp pieces/rerun_safety.cpp
  # Rewrite: the SQL of those steps
  sql/action_undo.cpp sql/bridge.cpp sql/conversion.cpp sql/deparse.cpp sql/move.cpp sql/preconditions.cpp sql/reverse_expressions.cpp
  sql/swap.cpp sql/table_bridge.cpp
  # Schedule: groups the pieces into transactions, and checks the result
  schedule/bridged_tables.cpp schedule/draft_checks.cpp schedule/late_archives.cpp schedule/late_triggers.cpp
  schedule/marked_stage.cpp schedule/opened_rows.cpp schedule/renames_in_routines.cpp schedule/shared_commits.cpp
  schedule/batched_changes.cpp schedule/removals.cpp schedule/schedule.cpp
  # Schedule: keeps a protection until its successor exists
  schedule/coexistence.cpp schedule/successors.cpp questions/widened_keys.cpp step_gaps.cpp
  # Write: the files
  write/draft_text.cpp write/layout.cpp write/lineage.cpp write/origins.cpp write/staged_write.cpp write/step_undo.cpp
  write/steps_binding.cpp write/steps_layout.cpp
  # What any phase may ask the author, and the answers
  questions/fill_answers.cpp questions/further_questions.cpp questions/split_verdict.cpp questions/stage_answers.cpp
  # The plain spelling of a framework's statements
  choose/column_defaults.cpp choose/spelling.cpp patterns/key_index_drops.cpp patterns/null_defaults.cpp patterns/subcommands.cpp patterns/temporary_defaults.cpp
  # The keys that new code needs, or needs to be gone
  choose/early_key_drops.cpp choose/new_column_keys.cpp choose/stricter_keys.cpp pieces/default_keys.cpp
  sql/column_guard.cpp)
target_link_libraries(syzygy_migration_rewrite PUBLIC syzygy_migration_plan syzygy_migration_rules
  PRIVATE fmt::fmt pg_query)
