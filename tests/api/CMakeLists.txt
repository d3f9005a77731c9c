syzygy_test(api_test LINK syzygy_api syzygy_engine
  SOURCES cause_test.cpp message_codes_test.cpp redaction_test.cpp release_status_test.cpp service_test.cpp validation_test.cpp)
