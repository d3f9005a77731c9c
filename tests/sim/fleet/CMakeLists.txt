# Weeks of continuous delivery against the real round code (docs/contributing/simulation.md).
# The operator's advice is compiled in, because syzygy_api would also link the engine and syzygy_round. Both programs share these objects,
# and each links its own round library.
set(advice alerts.cpp cause.cpp cause_text.cpp gathering_cause.cpp lock_wait.cpp release_cause.cpp release_status.cpp)
list(TRANSFORM advice PREPEND ${CMAKE_SOURCE_DIR}/src/coordinator/api/)
add_library(syzygy_fleet_advice OBJECT ${advice})
add_library(syzygy_fleet OBJECT
  application.cpp applying.cpp clients.cpp incidents.cpp instances.cpp liveness.cpp operator.cpp pipelines.cpp safety.cpp shape.cpp week.cpp world.cpp)
target_link_libraries(syzygy_fleet_advice PUBLIC syzygy_options)
target_link_libraries(syzygy_fleet PUBLIC syzygy_options)

add_executable(fleet main.cpp)
target_link_libraries(fleet PRIVATE syzygy_fleet syzygy_fleet_advice syzygy_round)
if(SYZYGY_SANITIZE)
  add_test(NAME fleet COMMAND fleet --weeks 20)
else()
  add_test(NAME fleet COMMAND fleet --weeks 200)
endif()
set_tests_properties(fleet PROPERTIES TIMEOUT 300 ENVIRONMENT "${tuned_malloc}")

if(SYZYGY_ONCE)
  syzygy_test(fleet_planted_test LINK syzygy_fleet syzygy_fleet_advice syzygy_round_planted LABELS planted WHOLE SOURCES planted_test.cpp)
  set_tests_properties(fleet_planted_test PROPERTIES ENVIRONMENT "${tuned_malloc}")
endif()
