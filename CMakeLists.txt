cmake_minimum_required(VERSION 3.25)
string(COMPARE NOTEQUAL "${CMAKE_PROJECT_VERSION}" "" parent_has_version)  # for subproject.cmake; must precede project()
project(syzygy VERSION 0.2.0 LANGUAGES CXX)

if(NOT PROJECT_IS_TOP_LEVEL)
  include(cmake/subproject.cmake)
  return()
endif()

enable_language(C)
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
include(cmake/unoptimized.cmake)
include(cmake/install.cmake)
