syzygy_library(syzygy_base crash_report.cpp duration.cpp encoding.cpp kill_point.cpp name.cpp percent.cpp plan.cpp process.cpp sha256.cpp escaping.cpp
  standard_streams.cpp step_order.cpp)
target_link_libraries(syzygy_base PRIVATE OpenSSL::Crypto)
target_compile_definitions(syzygy_base PUBLIC SYZYGY_VERSION="${PROJECT_VERSION}")
