syzygy_library(syzygy_migration_plan first_deployment.cpp privilege_changes.cpp footprint.cpp plan.cpp stage_order.cpp stage_question.cpp suggestion.cpp
  backfills.cpp single_step.cpp reach.cpp backfill_dependents.cpp tool_steps.cpp
  abandon_plan.cpp applied_steps.cpp undo_schemas.cpp
  applied_history.cpp forward_plan.cpp planned_steps.cpp revert_plan.cpp stage_decider.cpp step_revert.cpp repeatable_texts.cpp
  additions.cpp tool_order.cpp
  footprint_conflicts.cpp footprint_marks.cpp footprint_relations.cpp
  missed_texts.cpp unnoticed_steps.cpp)
target_link_libraries(syzygy_migration_plan PUBLIC syzygy_migration_stage syzygy_migration_graph)
