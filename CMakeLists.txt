cmake_minimum_required(VERSION 3.25)
project(syzygy VERSION 0.2.0 LANGUAGES C CXX)

include(CTest)
include(cmake/compiler.cmake)
include(cmake/libraries.cmake)

# One target per folder, in the order of dependency (see CONTRIBUTING.md for the arrows).
foreach(folder IN ITEMS
    src/base src/access src/address src/round src/store src/engine proto src/api src/notify
    src/transport/listen src/transport/wire src/transport/grpc src/transport/http src/migration src/db src/history src/applier
    src/workload src/verify
    daemon client/cpp client/cli client/python tests)
  if(folder MATCHES "^(tests|client/python)$" AND NOT BUILD_TESTING)
    continue()
  endif()
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
include(cmake/install.cmake)
