# The way to the daemon, as people write it: endpoints, and files with secrets.
syzygy_library(syzygy_client_places credentials.cpp endpoints.cpp)
target_link_libraries(syzygy_client_places PUBLIC syzygy_base PRIVATE OpenSSL::SSL OpenSSL::Crypto)

syzygy_library(syzygy_client boot_clock.cpp client.cpp link.cpp next_move.cpp probe.cpp
  rpc_error.cpp session.cpp session_run.cpp session_threads.cpp stop.cpp waker.cpp)
target_link_libraries(syzygy_client PUBLIC syzygy_client_places syzygy_proto syzygy_base PRIVATE absl::synchronization OpenSSL::SSL OpenSSL::Crypto Threads::Threads
  $<BUILD_INTERFACE:syzygy_grpc_log>)
