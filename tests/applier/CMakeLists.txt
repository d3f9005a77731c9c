syzygy_test(applier_test LINK syzygy_applier syzygy_dropped
  SOURCES applier_test.cpp backfill_test.cpp election_test.cpp lock_vectors_test.cpp password_command_test.cpp dropped_test.cpp)
