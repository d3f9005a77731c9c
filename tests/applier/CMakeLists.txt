syzygy_test(applier_test LINK syzygy_applier SOURCES applier_test.cpp)
