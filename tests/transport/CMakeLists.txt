syzygy_test(transport_test LINK syzygy_grpc syzygy_http syzygy_wire syzygy_proto syzygy_engine syzygy_store
  SOURCES wire_test.cpp grpc_calls_test.cpp grpc_hostile_test.cpp grpc_streams_test.cpp
    http/openapi_test.cpp http/origin_test.cpp http/parser_test.cpp http/router_test.cpp http/server_test.cpp http/streams_test.cpp)
