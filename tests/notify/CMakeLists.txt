syzygy_test(notify_test LINK syzygy_notify syzygy_store SOURCES alerts_test.cpp notify_test.cpp)
