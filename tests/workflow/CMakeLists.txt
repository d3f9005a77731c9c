syzygy_test(workflow_test LINK syzygy_workflow SOURCES activity_outbox_test.cpp direct_test.cpp manifest_test.cpp region_vote_test.cpp round_end_test.cpp)
