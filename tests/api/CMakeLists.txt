syzygy_test(api_test LINK syzygy_api syzygy_engine SOURCES cause_test.cpp service_test.cpp validation_test.cpp)
syzygy_test(release_status_test LINK syzygy_api SOURCES release_status_test.cpp)
syzygy_test(redaction_test LINK syzygy_api SOURCES message_codes_test.cpp redaction_test.cpp)
