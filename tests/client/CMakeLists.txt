syzygy_test(client_test LINK syzygy_client OpenSSL::Crypto
  SOURCES client_test.cpp endpoints_test.cpp next_move_test.cpp session_test.cpp)

if(TARGET syzygyd)
  syzygy_test(client_daemon_test LINK syzygy_client SOURCES daemon_test.cpp LABELS daemon)
  add_dependencies(client_daemon_test syzygyd)
endif()
