# ThreadSanitizer holds a signal back while its thread is blocked, and needs a free descriptor to look up a suppression.
syzygy_test(daemon_test LINK syzygy_daemon syzygy_proto SOURCES config_test.cpp daemon_test.cpp log_test.cpp process.cpp
  target_gauges_test.cpp LABELS server NO_TSAN Syzygyd.ASecondSignalDoesNotWait Syzygyd.ALackOfDescriptorsPasses)
add_dependencies(daemon_test syzygyd)
syzygy_test(daemon_unit_test LINK syzygy_daemon SOURCES activity_test.cpp audit_log_test.cpp)
