# The third-party libraries that the C++ client needs. syzygy-config.cmake.in has the same list for an installed client.
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Protobuf MODULE REQUIRED)
include(${CMAKE_CURRENT_LIST_DIR}/re2.cmake)
find_package(gRPC CONFIG REQUIRED)
