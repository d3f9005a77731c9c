syzygy_test(round_test LINK syzygy_round SOURCES barrier_test.cpp releases_test.cpp transcript.cpp transcript_test.cpp)

# The tests that need optimisation (cmake/unoptimized.cmake). The oracle is a naive model of the protocol, compared with the real code on random
# stories. The walk visits every state that small worlds can reach.
set(story_sources story.cpp oracle.cpp oracle_gate.cpp oracle_releases.cpp oracle_terms.cpp oracle_picture.cpp commands.cpp pipelines.cpp
  oracle_deployers.cpp)
syzygy_test(round_random_test LINK syzygy_round PARTS oracle_test=Oracle.* walk_test=Walk.*
  SOURCES archive_test.cpp codec_test.cpp oracle_test.cpp walk_test.cpp walk.cpp ${story_sources})

add_test(NAME oracle_test_long COMMAND round_random_test --gtest_filter=Oracle.*)
set_tests_properties(oracle_test_long PROPERTIES LABELS long TIMEOUT 600 ENVIRONMENT SYZYGY_LONG=1)
# With SYZYGY_SEED, which ./dev sets for every test, it would replay a single story.
set_tests_properties(oracle_test oracle_test_long PROPERTIES ENVIRONMENT_MODIFICATION SYZYGY_SEED=unset:)

add_test(NAME walk_test_long COMMAND round_random_test --gtest_filter=Walk.*)
syzygy_label(cpu-bound walk_test)
set_tests_properties(oracle_test walk_test PROPERTIES ENVIRONMENT ${tuned_malloc})
set_tests_properties(walk_test_long PROPERTIES LABELS long TIMEOUT 3600 ENVIRONMENT "SYZYGY_LONG=1;${tuned_malloc}")

if(NOT SYZYGY_ONCE)
  return()
endif()

# Every planted bug (tests/planted/round.h), each to be caught by an invariant, a transcript, the oracle or the walk.
syzygy_test(planted_test LINK syzygy_round_planted LABELS planted WHOLE
  SOURCES planted_test.cpp walk.cpp transcript.cpp ${story_sources})
