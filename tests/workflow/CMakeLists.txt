syzygy_test(workflow_test LINK syzygy_workflow
  SOURCES activity_outbox_test.cpp database_commands_test.cpp direct_test.cpp file_commands_test.cpp manifest_test.cpp region_vote_test.cpp round_end_test.cpp
    vote_vectors_test.cpp)
