# The folders are listed from the lowest layer up; docs/contributing/architecture.md says what each is for.
syzygy_library(syzygy_migration_sql action.cpp builtins.cpp detail.cpp dialect.cpp lock_mode.cpp object_name.cpp
  text/copy_rows.cpp text/hidden_characters.cpp text/keywords.cpp text/lexer.cpp text/statements.cpp text/white_space.cpp
  postgres/alter_table.cpp postgres/bodies.cpp postgres/columns.cpp postgres/conditions.cpp postgres/data.cpp postgres/definition_text.cpp
  postgres/definitions.cpp postgres/json.cpp postgres/names.cpp postgres/newer_syntax.cpp postgres/postgres_parser.cpp postgres/rights.cpp
  postgres/condition_outcomes.cpp postgres/rows.cpp postgres/servers.cpp postgres/sessions.cpp postgres/tables.cpp postgres/tree.cpp postgres/views.cpp
  uses/analysis_cache.cpp uses/dynamic_sql.cpp uses/own_conditions.cpp uses/positional_use.cpp uses/references.cpp uses/row_copies.cpp
  uses/row_keys.cpp uses/row_writes.cpp uses/second_run.cpp uses/table_copy.cpp uses/trigger_text.cpp uses/typed_literals.cpp uses/write_targets.cpp
  editing/batch_key.cpp editing/batched_statement.cpp editing/clause_text.cpp editing/column_substitution.cpp editing/conflict_target.cpp
  editing/edits.cpp editing/existence_tests.cpp editing/rematch_query.cpp editing/row_expression.cpp editing/row_lookup.cpp editing/update_text.cpp
  generated/backfill.cpp generated/child_fill.cpp generated/guarded_fills.cpp generated/legacy_swap.cpp generated/moved_columns.cpp
  generated/guard_text.cpp generated/pattern.cpp generated/split_output.cpp generated/validation.cpp
  analysis/analysis.cpp analysis/clauses.cpp analysis/deduplication.cpp analysis/name_uses.cpp analysis/schema_choice.cpp analysis/postgres_analysis.cpp
  analysis/sqlite_analysis.cpp analysis/sqlite_replay.cpp)
target_link_libraries(syzygy_migration_sql PUBLIC syzygy_base Boost::json PRIVATE fmt::fmt pg_query SQLite3::SQLite3)

syzygy_library(syzygy_migration_graph graph/code.cpp graph/graph.cpp)
target_link_libraries(syzygy_migration_graph PUBLIC syzygy_migration_sql)
