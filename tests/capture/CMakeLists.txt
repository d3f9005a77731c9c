syzygy_test(capture_test LINK syzygy_capture_core syzygy_history syzygy_migration_rules SOURCES conversation_test.cpp listing_test.cpp rails_test.cpp recording_test.cpp source_binding_test.cpp sources_test.cpp
  verdict_test.cpp)
