# One hazard per file; registry.cpp lists them.
syzygy_library(syzygy_migration_rules enabled_rules.cpp ignore.cpp linter.cpp steps_lint.cpp tool_syntax.cpp page.cpp registry.cpp messages.cpp
  add_not_null_column.cpp attach_partition.cpp bad_ignore.cpp char_column.cpp check_scan.cpp cluster.cpp
  column_twice.cpp create_index.cpp create_partition.cpp create_trigger.cpp default_dropped_at_once.cpp
  delete_everything.cpp detach_partition.cpp domain_column.cpp domain_constraint.cpp drop_cascade.cpp drop_column.cpp
  drop_default.cpp drop_index.cpp drop_not_null_column.cpp drop_routine_or_type.cpp drop_schema.cpp drop_table.cpp
  drop_unique.cpp drop_view.cpp dropped_data.cpp enum_value_in_use.cpp exclude_scan.cpp fingerprint.cpp foreign_key_scan.cpp
  generated_column.cpp hidden_character.cpp hidden_invalid_index.cpp identifier_too_long.cpp identity_column.cpp
  int_key.cpp json_column.cpp lock_table.cpp loosen_constraint.cpp move_or_rename_schema.cpp narrow_type.cpp
  required_generated_column.cpp new_check.cpp new_foreign_key.cpp new_unique.cpp no_lock_timeout.cpp no_way_back.cpp not_atomic.cpp not_in_transaction.cpp
  not_on_partitioned.cpp not_understood.cpp overwritten_data.cpp partitioned.cpp primary_key_scan.cpp
  refresh_materialized_view.cpp reindex.cpp rename_column.cpp rename_enum_value.cpp rename_routine_or_type.cpp
  rename_table.cpp rename_view.cpp replaced.cpp revoke.cpp rewrite_type.cpp row_security.cpp rows_hidden_by_policy.cpp serial_column.cpp
  serial_key.cpp set_access_method.cpp set_logged.cpp set_not_null.cpp set_not_null_scan.cpp set_tablespace.cpp
  stage_ambiguous.cpp timestamp_without_zone.cpp transaction_control.cpp truncate.cpp unique_scan.cpp
  unnamed_constraint.cpp unreadable.cpp unused_ignore.cpp unverified_swap.cpp update_everything.cpp vacuum_full.cpp validate_at_once.cpp
  missing_between_commits.cpp prepared_result_type.cpp unbatched_update.cpp view_loses_grants.cpp
  varchar_limit.cpp volatile_default.cpp work_under_lock.cpp
  drop_checked_column.cpp late_foreign_key_drop.cpp late_unique.cpp replaced_column.cpp
  change_type.cpp late_addition.cpp late_swap.cpp late_type_change.cpp late_unique_drop.cpp stale_copy.cpp stale_fill.cpp type_family.cpp verdict.cpp
  late_check_drop.cpp broad_cleanup.cpp changed_key_action.cpp half_widened_key.cpp
  copy_loses_writes.cpp dropped_table_blocks_deletes.cpp fill_loses_writes.cpp late_default_drop.cpp later_drops.cpp
  new_key_blocks_deletes.cpp one_way_copy.cpp trigger_reads_copy.cpp opened_before_drop.cpp overwritten_writes.cpp step_origins.cpp waivers.cpp
  broken_trigger.cpp recreated_table.cpp rejecting_trigger.cpp
  backfill_obstacle.cpp diagnostic.cpp fixes.cpp new_enum_value.cpp text_to_enum.cpp
  table_move.cpp late_changes.cpp late_data_change.cpp late_update.cpp null_in_required_column.cpp)
# The closed rule about drops.
target_sources(syzygy_migration_rules PRIVATE
  drops/declarations.cpp drops/doubts.cpp drops/drop_rule.cpp drops/flows.cpp drops/holders.cpp drops/routines.cpp drops/trace.cpp
  drops/advice.cpp drops/forms.cpp drops/handovers.cpp drops/history.cpp drops/lint_forms.cpp drops/tracer.cpp)
target_link_libraries(syzygy_migration_rules PUBLIC syzygy_migration_stage)
