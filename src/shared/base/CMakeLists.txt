syzygy_library(syzygy_base database_errors.cpp duration.cpp encoding.cpp name.cpp percent.cpp phrase.cpp plan.cpp escaping.cpp step_order.cpp)
target_compile_definitions(syzygy_base PUBLIC SYZYGY_VERSION="${PROJECT_VERSION}")
if(NOT EMSCRIPTEN)  # where client/wasm/platform implements what it needs of these
  target_sources(syzygy_base PRIVATE crash_report.cpp kill_point.cpp process.cpp sha256.cpp standard_streams.cpp typed_path.cpp)
  target_link_libraries(syzygy_base PRIVATE OpenSSL::Crypto)
endif()
