syzygy_test(http_pure_test LINK syzygy_http syzygy_proto SOURCES openapi_test.cpp origin_test.cpp parser_test.cpp router_test.cpp
  streams_test.cpp)
syzygy_test(http_server_test LINK syzygy_http syzygy_store syzygy_engine SOURCES server_test.cpp)
