syzygy_library(syzygy_wire activity.cpp backlog.cpp bearer.cpp gate_response.cpp json.cpp request.cpp response.cpp update_cache.cpp)
target_link_libraries(syzygy_wire PUBLIC syzygy_api syzygy_proto PRIVATE fmt::fmt OpenSSL::Crypto)
