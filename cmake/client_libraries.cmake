# The third-party libraries that the C++ client needs. syzygy-config.cmake.in has the same list for an installed client.
include(${CMAKE_CURRENT_LIST_DIR}/missing_libraries.cmake)
set(THREADS_PREFER_PTHREAD_FLAG ON)
syzygy_require(Threads)
syzygy_require(OpenSSL)
# A current Protobuf has its own CMake files, whose targets collide with those of CMake's module.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  syzygy_require(Protobuf MODULE)
endif()
include(${CMAKE_CURRENT_LIST_DIR}/re2.cmake)
syzygy_require(gRPC CONFIG)

# For the code that redirects gRPC's log.
add_library(syzygy_grpc_log INTERFACE)
if(gRPC_VERSION VERSION_GREATER_EQUAL 1.65)
  target_compile_definitions(syzygy_grpc_log INTERFACE SYZYGY_GRPC_LOGS_THROUGH_ABSEIL)
  target_link_libraries(syzygy_grpc_log INTERFACE absl::log_globals absl::log_initialize absl::log_sink_registry)
endif()
