syzygy_test(barrier_test LINK syzygy_round SOURCES barrier_test.cpp)
syzygy_test(codec_test LINK syzygy_round SOURCES codec_test.cpp commands.cpp pipelines.cpp format_test.cpp)
syzygy_test(releases_test LINK syzygy_round SOURCES releases_test.cpp)
syzygy_test(transcript_test LINK syzygy_round SOURCES transcript.cpp transcript_test.cpp)

# The oracle: a naive model of the protocol, and random stories told to both.
set(story_sources story.cpp oracle.cpp oracle_gate.cpp oracle_releases.cpp oracle_picture.cpp commands.cpp pipelines.cpp)
syzygy_test(oracle_test LINK syzygy_round SOURCES oracle_test.cpp ${story_sources} WHOLE)
add_test(NAME oracle_test_long COMMAND oracle_test)
set_tests_properties(oracle_test_long PROPERTIES LABELS long TIMEOUT 600 ENVIRONMENT SYZYGY_LONG=1)
# With SYZYGY_SEED, which ./dev sets for every test, it would replay a single story.
set_tests_properties(oracle_test oracle_test_long PROPERTIES ENVIRONMENT_MODIFICATION SYZYGY_SEED=unset:)

# The walk: every state that small worlds can reach.
syzygy_test(walk_test LINK syzygy_round SOURCES walk_test.cpp walk.cpp WHOLE)
add_test(NAME walk_test_long COMMAND walk_test)
syzygy_label(cpu-bound walk_test)
# Small pieces of memory are kept at hand: the worlds are made of them.
set_tests_properties(walk_test PROPERTIES ENVIRONMENT GLIBC_TUNABLES=glibc.malloc.tcache_count=1000)
set_tests_properties(walk_test_long PROPERTIES LABELS long TIMEOUT 600
  ENVIRONMENT "SYZYGY_LONG=1;GLIBC_TUNABLES=glibc.malloc.tcache_count=1000")

if(NOT SYZYGY_ONCE)
  return()
endif()

# Every planted bug (tests/planted/round.h), each to be caught by an invariant, a transcript, the oracle or the walk.
syzygy_test(planted_test LINK syzygy_round_planted LABELS planted WHOLE
  SOURCES planted_test.cpp walk.cpp transcript.cpp ${story_sources})
