# postgres/ reads PostgreSQL's statements from their trees, one file for each family. generated/ recognises the SQL that split writes.
syzygy_library(syzygy_migration_sql action.cpp lock_mode.cpp object_name.cpp
  builtins.cpp clauses.cpp detail.cpp dialect.cpp hidden_characters.cpp json.cpp lexer.cpp analysis.cpp newer_syntax.cpp postgres_analysis.cpp postgres_parser.cpp
  conditions.cpp deduplication.cpp sqlite_analysis.cpp sqlite_replay.cpp statements.cpp
  clause_text.cpp column_substitution.cpp copy_rows.cpp keywords.cpp
  batched_statement.cpp references.cpp
  generated/backfill.cpp generated/legacy_swap.cpp generated/pattern.cpp generated/validation.cpp
  postgres/alter_table.cpp postgres/bodies.cpp postgres/columns.cpp postgres/data.cpp postgres/definitions.cpp postgres/names.cpp postgres/rights.cpp postgres/rows.cpp
  postgres/definition_text.cpp postgres/servers.cpp postgres/sessions.cpp postgres/tables.cpp postgres/tree.cpp postgres/views.cpp
  conflict_target.cpp edits.cpp positional_use.cpp row_copies.cpp split_output.cpp own_conditions.cpp update_text.cpp
  analysis_cache.cpp row_expression.cpp row_lookup.cpp typed_literals.cpp trigger_text.cpp row_writes.cpp generated/moved_columns.cpp
  batch_key.cpp white_space.cpp existence_tests.cpp table_copy.cpp generated/guarded_fills.cpp generated/child_fill.cpp dynamic_sql.cpp
  rematch_query.cpp
  name_uses.cpp)
target_link_libraries(syzygy_migration_sql PUBLIC syzygy_base Boost::json PRIVATE fmt::fmt pg_query SQLite3::SQLite3)

syzygy_library(syzygy_migration_graph graph/code.cpp graph/graph.cpp)
target_link_libraries(syzygy_migration_graph PUBLIC syzygy_migration_sql)
