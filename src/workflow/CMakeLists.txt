# What the commands of `syzygy` decide. It takes values, returns results, and never prints.
# The commands that work on files. They reach a database only through database_access.h.
syzygy_library(syzygy_workflow_portable
  context.cpp exit_codes.cpp failure.cpp no_database.cpp project.cpp
  check/branch_check.cpp check/captured_checks.cpp check/git.cpp check/merged_checks.cpp check/merged_directory.cpp check/problem.cpp
  check/rails_checks.cpp check/stale_steps.cpp check/stopping_rules.cpp
  edit/branch_migrations.cpp edit/chosen_fix.cpp edit/obstacles.cpp edit/schema_before.cpp edit/split.cpp edit/split_answers.cpp
  edit/split_drafts.cpp edit/withdraw.cpp
  lint/directory.cpp lint/exposed_down.cpp lint/lint.cpp
  pending/release_verdict.cpp pending/steps_checks.cpp
  text/duration_text.cpp text/migration_summary.cpp text/plan_text.cpp text/row_check_text.cpp text/suggested_command.cpp
  edit/split_directory.cpp edit/stored_steps.cpp pending/gap_checks.cpp
  pending/foreseen_losses.cpp
  check/java_checks.cpp check/repeatable_checks.cpp
  check/guard_checks.cpp check/tenant_checks.cpp check/working_catalog.cpp check/hold_check.cpp
  release/strict_tools.cpp)
target_link_libraries(syzygy_workflow_portable PUBLIC syzygy_address_core syzygy_capture_files syzygy_migration_plan syzygy_migration_rewrite
  syzygy_migration_rules syzygy_migration_tenants fmt::fmt)
if(SYZYGY_PORTABLE)
  return()
endif()

syzygy_library(syzygy_workflow
  native_database.cpp check/branch_replay.cpp
  check/inspected_target.cpp check/live_schema.cpp check/replay_setup.cpp check/schema_file.cpp check/schema_stamp.cpp check/verification.cpp
  daemon/activity_outbox.cpp daemon/activity_reporter.cpp daemon/calls.cpp daemon/coded_messages.cpp daemon/convert.cpp daemon/summaries.cpp
  edit/capture.cpp edit/recapture.cpp edit/split_guards.cpp
  pending/accepted.cpp pending/amended_steps.cpp pending/default_schema.cpp pending/listing.cpp pending/local_database.cpp pending/migrations.cpp
  pending/half_finished.cpp
  release/awaited.cpp release/compatibility.cpp release/deploy_check.cpp release/image_check.cpp release/manifest.cpp release/release_reader.cpp
  release/start_check.cpp release/wait.cpp
  repair/doctor.cpp repair/dropped.cpp repair/history_edits.cpp repair/recording_checks.cpp repair/resolve.cpp
  run/backfill_wait.cpp run/backfill_worker.cpp run/child.cpp run/direct.cpp run/driver.cpp run/exec.cpp run/filtered_rows.cpp run/migrate.cpp
  run/dropped_data.cpp run/native_runner.cpp run/region_vote.cpp run/regional.cpp run/run_end.cpp run/step_gate.cpp run/take_back.cpp run/tool_history.cpp run/usage_veto.cpp
  text/backfill_report.cpp text/daemon_text.cpp text/messages.cpp text/next_command.cpp text/progress.cpp text/region_terms.cpp
  text/reconnect_text.cpp text/usage_report.cpp run/rollback_advice.cpp pending/repeatables.cpp text/repeatable_text.cpp
  pending/pending_java.cpp
  release/recent_ids.cpp
  run/row_counts.cpp text/row_count_text.cpp
  repair/changed_rows.cpp
  run/rehearsal.cpp run/instance_relay.cpp
  tenants/tenant.cpp tenants/tenant_query.cpp tenants/tenant_url.cpp
  tenants/combined.cpp tenants/repairs.cpp tenants/visit.cpp
  tenants/guards.cpp
  pending/migration_files.cpp tenants/goal.cpp tenants/stored_directory.cpp tenants/lead.cpp tenants/pass_lock.cpp tenants/tenant_claim.cpp
  tenants/tenant_plan.cpp tenants/follower.cpp tenants/pass_log.cpp tenants/census.cpp tenants/fleet.cpp tenants/fleet_target.cpp
  tenants/migrate_tenants.cpp tenants/lock_waits.cpp
  tenants/abandonment.cpp tenants/tenant_copies.cpp tenants/lead_table.cpp tenants/survey.cpp)
target_link_libraries(syzygy_workflow PUBLIC syzygy_workflow_portable syzygy_client syzygy_applier
  syzygy_workload syzygy_verify syzygy_schema syzygy_rows syzygy_dropped syzygy_rehearsal syzygy_capture PRIVATE syzygy_round Boost::url PkgConfig::PQ)
