# One rule per file, in the folder of its consequence; registry.cpp lists them.
syzygy_library(syzygy_migration_rules page.cpp registry.cpp
  # How a problem and its fixes are printed
  diagnostics/diagnostic.cpp diagnostics/tool_syntax.cpp
  # Runs the rules over a directory
  linter/enabled_rules.cpp linter/fingerprint.cpp linter/ignore.cpp linter/linter.cpp linter/step_origins.cpp linter/steps_lint.cpp
  # Decides from the findings whether a release may ship
  verdict/fixes.cpp verdict/verdict.cpp verdict/waivers.cpp
  # The closed rule about drops, which follows data through a release
  drops/advice.cpp drops/declarations.cpp drops/doubts.cpp drops/drop_rule.cpp drops/flows.cpp drops/forms.cpp drops/handovers.cpp
  drops/history.cpp drops/holders.cpp drops/lint_forms.cpp drops/routines.cpp drops/trace.cpp drops/tracer.cpp
  # What several rules share
  common/late_changes.cpp common/later_drops.cpp common/messages.cpp common/partitioned.cpp common/replaced.cpp common/table_move.cpp
  common/shared_commit.cpp common/type_family.cpp
  # Rules that stop nothing
  advice/bad_ignore.cpp advice/char_column.cpp advice/create_partition.cpp advice/create_trigger.cpp advice/detach_partition.cpp
  advice/drop_cascade.cpp advice/dropped_data.cpp advice/half_widened_key.cpp advice/hidden_invalid_index.cpp advice/identifier_too_long.cpp
  advice/int_key.cpp advice/json_column.cpp advice/late_data_change.cpp advice/lock_table.cpp advice/loosen_constraint.cpp
  advice/new_key_blocks_deletes.cpp advice/no_lock_timeout.cpp advice/no_way_back.cpp advice/not_atomic.cpp advice/overwritten_data.cpp
  advice/rows_hidden_by_policy.cpp advice/serial_key.cpp advice/timestamp_without_zone.cpp advice/unnamed_constraint.cpp
  advice/unused_ignore.cpp advice/unverified_swap.cpp advice/varchar_limit.cpp
  # Rules about long locks
  blocks_table/attach_partition.cpp blocks_table/check_scan.cpp blocks_table/cluster.cpp blocks_table/create_index.cpp
  blocks_table/domain_column.cpp blocks_table/drop_index.cpp blocks_table/exclude_scan.cpp blocks_table/foreign_key_scan.cpp
  blocks_table/generated_column.cpp blocks_table/identity_column.cpp blocks_table/primary_key_scan.cpp
  blocks_table/refresh_materialized_view.cpp blocks_table/reindex.cpp blocks_table/rewrite_type.cpp blocks_table/serial_column.cpp
  blocks_table/set_access_method.cpp blocks_table/set_logged.cpp blocks_table/set_not_null_scan.cpp blocks_table/set_tablespace.cpp
  blocks_table/unbatched_update.cpp blocks_table/unique_scan.cpp blocks_table/update_everything.cpp blocks_table/vacuum_full.cpp
  blocks_table/validate_at_once.cpp blocks_table/volatile_default.cpp blocks_table/work_under_lock.cpp
  # Rules about migrations that the server rejects
  cannot_run/backfill_obstacle.cpp cannot_run/column_twice.cpp cannot_run/enum_value_in_use.cpp cannot_run/hidden_character.cpp
  cannot_run/not_in_transaction.cpp cannot_run/not_on_partitioned.cpp cannot_run/not_understood.cpp cannot_run/stage_ambiguous.cpp
  cannot_run/transaction_control.cpp cannot_run/unreadable.cpp
  # Rules about lost or exposed data
  loses_data/copy_loses_writes.cpp loses_data/delete_everything.cpp loses_data/fill_loses_writes.cpp loses_data/late_update.cpp
  loses_data/one_way_copy.cpp loses_data/opened_before_drop.cpp loses_data/overwritten_writes.cpp loses_data/replaced_column.cpp
  loses_data/trigger_reads_copy.cpp loses_data/truncate.cpp
  # Rules about secrets that a copy would keep
  common/secrets.cpp loses_data/dropped_secret.cpp loses_data/overwritten_secret.cpp
  # Rules about statements of the old or the new release that fail
  fails_release/add_not_null_column.cpp fails_release/broad_cleanup.cpp fails_release/broken_trigger.cpp fails_release/change_type.cpp
  fails_release/changed_key_action.cpp fails_release/default_dropped_at_once.cpp fails_release/domain_constraint.cpp
  fails_release/drop_checked_column.cpp fails_release/drop_column.cpp fails_release/drop_default.cpp fails_release/drop_not_null_column.cpp
  fails_release/drop_routine_or_type.cpp fails_release/drop_schema.cpp fails_release/drop_table.cpp fails_release/drop_unique.cpp
  fails_release/drop_view.cpp fails_release/dropped_table_blocks_deletes.cpp fails_release/late_addition.cpp
  fails_release/late_check_drop.cpp fails_release/late_default_drop.cpp fails_release/late_foreign_key_drop.cpp fails_release/late_swap.cpp
  fails_release/late_type_change.cpp fails_release/late_unique.cpp fails_release/late_unique_drop.cpp
  fails_release/missing_between_commits.cpp fails_release/move_or_rename_schema.cpp fails_release/narrow_type.cpp
  fails_release/new_check.cpp fails_release/new_enum_value.cpp fails_release/new_foreign_key.cpp fails_release/new_unique.cpp
  fails_release/null_in_required_column.cpp fails_release/prepared_result_type.cpp fails_release/recreated_table.cpp
  fails_release/rejecting_trigger.cpp fails_release/rename_column.cpp fails_release/rename_enum_value.cpp
  fails_release/rename_routine_or_type.cpp fails_release/rename_table.cpp fails_release/rename_view.cpp
  fails_release/required_generated_column.cpp fails_release/revoke.cpp fails_release/row_security.cpp fails_release/set_not_null.cpp
  fails_release/stale_copy.cpp fails_release/stale_fill.cpp fails_release/text_to_enum.cpp fails_release/view_loses_grants.cpp
  fails_release/changed_increment.cpp
  # What a branch does to the objects of Flyway's repeatable migrations
  repeatables/objects.cpp repeatables/questions.cpp repeatables/repeatables.cpp
  drops/successors.cpp
  # Migrations that are programs
  tool_steps/advice.cpp tool_steps/locks.cpp tool_steps/reads.cpp drops/programs.cpp loses_data/missed_writes.cpp
  # What concerns only some clients
  common/large_numbers.cpp fails_release/rows_written_back.cpp verdict/client_rules.cpp fails_release/ambiguous_call.cpp
  repeatables/order.cpp
  # Compares the keys between the stages with the final ones
  keys/key_gaps.cpp keys/leaving_keys.cpp fails_release/dropped_column_blocks_deletes.cpp fails_release/dropped_column_default.cpp
  fails_release/late_key_action.cpp loses_data/late_cascade.cpp)
target_link_libraries(syzygy_migration_rules PUBLIC syzygy_migration_stage PRIVATE fmt::fmt)
