# Each list is one unity file, in which the names of anonymous namespaces must be unique. Some names occur in both.
set(planning analysis_cache_test.cpp backfill_dependents_test.cpp conditions_test.cpp copy_rows_test.cpp diagnostic_test.cpp directory_stages_test.cpp formats_test.cpp
  hidden_characters_test.cpp json_test.cpp like_statements_test.cpp markers_test.cpp meaning_test.cpp newer_syntax_test.cpp placeholders_test.cpp
  non_atomic_test.cpp plan_test.cpp source_test.cpp split_test.cpp sqlite_replay_test.cpp stage_test.cpp steps_file_test.cpp
  tool_formats_test.cpp tool_order_test.cpp verdict_test.cpp)
set(rewriting agreement_test.cpp context_test.cpp fingerprint_test.cpp generated_sql_test.cpp recipes_test.cpp rewrite_test.cpp rules_test.cpp
  schema_definitions_test.cpp steps_format_test.cpp typed_steps_test.cpp)
set_source_files_properties(${planning} PROPERTIES UNITY_GROUP planning)
set_source_files_properties(${rewriting} PROPERTIES UNITY_GROUP rewriting)
syzygy_test(migration_test LINK syzygy_migration_plan syzygy_migration_rules syzygy_migration_rewrite pg_query SQLite3::SQLite3
  SOURCES ${planning} ${rewriting} drop_rule_test.cpp)
set_target_properties(migration_test PROPERTIES UNITY_BUILD_MODE GROUP)

add_test(NAME agreement_long COMMAND migration_test --gtest_filter=Agreement.*)
set_tests_properties(agreement_long PROPERTIES LABELS long TIMEOUT 1200 ENVIRONMENT SYZYGY_LONG=1)

syzygy_test(migration_truth_test WHOLE PARTS migration_claims_test=Claims.* LABELS servers
  LINK syzygy_migration_stage syzygy_migration_rules syzygy_test_support PkgConfig::PQXX SOURCES claims_test.cpp postgres_truth_test.cpp triggers_truth_test.cpp)
syzygy_label(claims migration_claims_test)
