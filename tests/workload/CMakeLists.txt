syzygy_test(workload_test LINK syzygy_workload_core SOURCES file_test.cpp scrub_test.cpp uses_test.cpp window_test.cpp renames_test.cpp)
