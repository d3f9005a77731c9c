syzygy_test(access_test LINK syzygy_access SOURCES access_test.cpp token_file_test.cpp)
