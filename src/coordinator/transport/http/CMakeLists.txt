set(ASSETS ${CMAKE_CURRENT_BINARY_DIR}/assets.cpp)
set(FILES kOpenApi=${CMAKE_SOURCE_DIR}/docs/openapi.yaml
  kDashboard=${CMAKE_CURRENT_SOURCE_DIR}/dashboard/dashboard.html
  kDashboardStyle=${CMAKE_CURRENT_SOURCE_DIR}/dashboard/dashboard.css)
# One script to load, of a file for each job, in this order.
foreach(job dom words requests known link attention list cause activity plans round releases history actions page)
  list(APPEND FILES kDashboardScript=${CMAKE_CURRENT_SOURCE_DIR}/dashboard/${job}.js)
endforeach()
string(REGEX REPLACE "[A-Za-z]+=" "" EMBEDDED "${FILES}")
add_custom_command(OUTPUT ${ASSETS}
  COMMAND ${CMAKE_COMMAND} -D OUT=${ASSETS} "-DFILES=${FILES}" -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${EMBEDDED} embed.cmake
  VERBATIM)

add_custom_target(assets DEPENDS ${ASSETS})
add_dependencies(generated assets)

syzygy_library(syzygy_http backfill_metrics.cpp connection.cpp handlers.cpp loop.cpp metrics.cpp origin.cpp parser.cpp problem.cpp router.cpp
  server.cpp streams.cpp tls.cpp ${ASSETS})
target_link_libraries(syzygy_http PUBLIC syzygy_api PRIVATE syzygy_listen syzygy_wire syzygy_proto Boost::headers fmt::fmt OpenSSL::SSL
  prometheus-cpp::core Threads::Threads)
