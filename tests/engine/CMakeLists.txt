syzygy_test(engine_test LINK syzygy_engine syzygy_faulty_store SOURCES barrier_waits_test.cpp heartbeat_test.cpp presences_test.cpp regression_test.cpp store_liveness_test.cpp stress_test.cpp targets_test.cpp trouble_test.cpp outages_test.cpp
  many_records_test.cpp store_format_test.cpp)
