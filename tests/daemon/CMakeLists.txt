syzygy_test(daemon_test LINK syzygy_daemon syzygy_proto SOURCES config_test.cpp daemon_test.cpp log_test.cpp process.cpp
  target_gauges_test.cpp LABELS server)
add_dependencies(daemon_test syzygyd)
syzygy_test(audit_log_test LINK syzygy_daemon SOURCES audit_log_test.cpp)
syzygy_test(activity_test LINK syzygy_daemon SOURCES activity_test.cpp)
