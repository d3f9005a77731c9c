# The simulation: daemons, stores, clients, appliers and targets in one thread under one seed, with the real round and engine code.
# Not with g++ 12: it miscompiles temporaries in a co_await, and every story here is told in those.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  return()
endif()
set(simulation barriers.cpp campaign.cpp checker.cpp client.cpp daemon.cpp database.cpp scenario.cpp shape.cpp shrink.cpp truth.cpp world.cpp)
set(beside_the_engine syzygy_options syzygy_wire syzygy_client syzygy_applier)

add_executable(sim main.cpp ${simulation})
target_link_libraries(sim PRIVATE syzygy_engine syzygy_round ${beside_the_engine})
add_test(NAME sim COMMAND sim --rounds 750)
set_tests_properties(sim PROPERTIES TIMEOUT 900 COST 60 LABELS cpu-bound ENVIRONMENT "${tuned_malloc}")

add_subdirectory(fleet)

if(NOT SYZYGY_ONCE)
  return()
endif()

# The engine and the round with their planted bugs. They come first on the link line, so that nothing of the plain ones is taken.
syzygy_test(sim_planted_test LINK syzygy_engine_planted syzygy_round_planted ${beside_the_engine} LABELS planted WHOLE
  SOURCES planted_test.cpp ${simulation})
set_tests_properties(sim_planted_test PROPERTIES TIMEOUT 1800 ENVIRONMENT "${tuned_malloc}")
