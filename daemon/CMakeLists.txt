configure_file(build.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/build.cpp @ONLY)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/build.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# What an operator writes for it: flags, syzygyd.toml, the files that they name.
syzygy_library(syzygy_daemon_config ${CMAKE_CURRENT_BINARY_DIR}/build.cpp config.cpp)
target_link_libraries(syzygy_daemon_config PUBLIC syzygy_access syzygy_notify syzygy_round syzygy_listen syzygy_store
  PRIVATE syzygy_commit CLI11::CLI11 tomlplusplus::tomlplusplus gRPC::grpc++ SQLite3::SQLite3 Boost::headers fmt::fmt)

syzygy_library(syzygy_daemon activity_log.cpp audit_log.cpp file_update.cpp log.cpp metrics.cpp notify.cpp
  round_log.cpp run.cpp store_command.cpp target_gauges.cpp token_command.cpp grpc_log.cpp)
target_link_libraries(syzygy_daemon PUBLIC syzygy_daemon_config syzygy_grpc syzygy_http syzygy_engine syzygy_store prometheus-cpp::core
  PRIVATE syzygy_grpc_log spdlog::spdlog SQLite3::SQLite3 Boost::headers Boost::json fmt::fmt)

add_executable(syzygyd main.cpp)
target_link_libraries(syzygyd PRIVATE syzygy_daemon)
