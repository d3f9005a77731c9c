# The simulation: daemons, stores, clients, appliers and targets in one thread under one seed, with the real round and engine code.
# Not with g++ 12: it miscompiles temporaries in a co_await, and every story here is told in those.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  return()
endif()
set(simulation barriers.cpp campaign.cpp checker.cpp client.cpp daemon.cpp database.cpp scenario.cpp shape.cpp shrink.cpp truth.cpp world.cpp)
set(beside_the_engine syzygy_options syzygy_wire syzygy_client syzygy_applier)

# A fifth of its time goes into small pieces of memory, unless they are kept at hand.
set(small_pieces GLIBC_TUNABLES=glibc.malloc.tcache_count=1000)

add_executable(sim main.cpp ${simulation})
target_link_libraries(sim PRIVATE syzygy_engine syzygy_round ${beside_the_engine})
add_test(NAME sim COMMAND sim --rounds 2000)
set_tests_properties(sim PROPERTIES TIMEOUT 900 COST 60 LABELS cpu-bound ENVIRONMENT "${small_pieces}")

add_subdirectory(fleet)

if(NOT SYZYGY_ONCE)
  return()
endif()

# The engine and the round with their planted bugs. They come first on the link line, so that nothing of the plain ones is taken.
get_target_property(engine_sources syzygy_engine SOURCES)
list(REMOVE_ITEM engine_sources lane.cpp)
list(TRANSFORM engine_sources PREPEND ${CMAKE_SOURCE_DIR}/src/coordinator/engine/)
set(lane ${CMAKE_SOURCE_DIR}/src/coordinator/engine/lane.cpp)
set(lane_patch ${CMAKE_CURRENT_SOURCE_DIR}/planted_lane.patch)
add_custom_command(OUTPUT planted_lane.cpp DEPENDS ${lane} ${lane_patch} VERBATIM
  COMMAND patch --quiet --fuzz=0 --output=planted_lane.cpp ${lane} ${lane_patch})
add_library(syzygy_engine_planted STATIC ${engine_sources} planted_lane.cpp)
target_compile_definitions(syzygy_engine_planted PUBLIC SYZYGY_PLANTED_BUGS)
target_link_libraries(syzygy_engine_planted PUBLIC syzygy_options syzygy_round_planted syzygy_store syzygy_base)
syzygy_test(sim_planted_test LINK syzygy_engine_planted syzygy_round_planted ${beside_the_engine} LABELS planted WHOLE
  SOURCES planted_test.cpp ${simulation})
set_tests_properties(sim_planted_test PROPERTIES TIMEOUT 1800 ENVIRONMENT "${small_pieces}")
