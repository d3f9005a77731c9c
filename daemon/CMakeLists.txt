# Which sources this is built from: read when CMake configures, so that a release is built from a fresh build tree.
execute_process(COMMAND git -C ${CMAKE_SOURCE_DIR} rev-parse --short=12 HEAD
  OUTPUT_VARIABLE SYZYGY_COMMIT OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET RESULT_VARIABLE NO_COMMIT)
if(NO_COMMIT)
  set(SYZYGY_COMMIT unknown)
  if(NOT "$ENV{SYZYGY_COMMIT}" STREQUAL "")  # of sources without their history, as in an image's build
    set(SYZYGY_COMMIT "$ENV{SYZYGY_COMMIT}")
  endif()
endif()
configure_file(build.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/build.cpp @ONLY)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/build.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # it changes with every commit

# What an operator writes for it: flags, syzygyd.toml, the files that they name.
syzygy_library(syzygy_daemon_config ${CMAKE_CURRENT_BINARY_DIR}/build.cpp config.cpp)
target_link_libraries(syzygy_daemon_config PUBLIC syzygy_access syzygy_notify syzygy_round syzygy_listen syzygy_store
  PRIVATE CLI11::CLI11 tomlplusplus::tomlplusplus gRPC::grpc++ SQLite::SQLite3 Boost::headers fmt::fmt)

syzygy_library(syzygy_daemon activity_log.cpp audit_log.cpp file_update.cpp log.cpp metrics.cpp notify.cpp
  round_log.cpp run.cpp store_command.cpp target_gauges.cpp token_command.cpp)
target_link_libraries(syzygy_daemon PUBLIC syzygy_daemon_config syzygy_grpc syzygy_http syzygy_engine syzygy_store prometheus-cpp::core
  PRIVATE spdlog::spdlog SQLite::SQLite3 Boost::headers Boost::json fmt::fmt)

add_executable(syzygyd main.cpp)
target_link_libraries(syzygyd PRIVATE syzygy_daemon)
