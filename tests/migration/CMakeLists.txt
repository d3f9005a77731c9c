syzygy_test(migration_plan_test LINK syzygy_migration_plan
  SOURCES conditions_test.cpp directory_stages_test.cpp formats_test.cpp hidden_characters_test.cpp json_test.cpp like_statements_test.cpp markers_test.cpp meaning_test.cpp newer_syntax_test.cpp placeholders_test.cpp plan_test.cpp source_test.cpp split_test.cpp sqlite_replay_test.cpp
    stage_test.cpp tool_formats_test.cpp)
target_link_libraries(migration_plan_test PRIVATE pg_query SQLite::SQLite3)

syzygy_test(migration_order_test LINK syzygy_migration_plan SOURCES tool_order_test.cpp)
syzygy_test(migration_backfill_test LINK syzygy_migration_plan SOURCES backfill_dependents_test.cpp)
syzygy_test(migration_dump_test LINK syzygy_migration_sql SOURCES copy_rows_test.cpp)

syzygy_test(migration_truth_test WHOLE LABELS servers LINK syzygy_migration_stage syzygy_test_support
  SOURCES postgres_truth_test.cpp)

syzygy_test(migration_rules_test LINK syzygy_migration_rules SOURCES fingerprint_test.cpp rules_test.cpp)

syzygy_test(migration_verdict_test LINK syzygy_migration_plan syzygy_migration_rules SOURCES verdict_test.cpp)

syzygy_test(migration_context_test LINK syzygy_migration_rewrite SOURCES context_test.cpp)

syzygy_test(migration_claims_test WHOLE LABELS servers LINK syzygy_migration_rules syzygy_test_support
  SOURCES claims_test.cpp)
target_link_libraries(migration_claims_test PRIVATE PkgConfig::PQXX)

syzygy_test(migration_rewrite_test LINK syzygy_migration_rewrite SOURCES agreement_test.cpp generated_sql_test.cpp recipes_test.cpp rewrite_test.cpp)
add_test(NAME agreement_long COMMAND migration_rewrite_test --gtest_filter=Agreement.*)
set_tests_properties(agreement_long PROPERTIES LABELS long TIMEOUT 1200 ENVIRONMENT SYZYGY_LONG=1)
