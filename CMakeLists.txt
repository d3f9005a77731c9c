cmake_minimum_required(VERSION 3.25)
string(COMPARE NOTEQUAL "${CMAKE_PROJECT_VERSION}" "" parent_has_version)  # for subproject.cmake; must precede project()
project(syzygy VERSION 0.9.0 LANGUAGES CXX)

if(NOT PROJECT_IS_TOP_LEVEL)
  include(cmake/subproject.cmake)
  return()
endif()

enable_language(C)
if(EMSCRIPTEN)
  include(cmake/wasm.cmake)
  return()
endif()

include(CTest)
include(cmake/compiler.cmake)
include(cmake/libraries.cmake)
include(cmake/pg_query.cmake)
include(cmake/commit.cmake)

# One target per folder, in the order of dependency (tests/architecture/arrows_test.py has the arrows).
foreach(folder IN ITEMS
    src/shared/base src/shared/address proto
    src/coordinator/access src/coordinator/round src/coordinator/store src/coordinator/engine src/coordinator/api src/coordinator/notify
    src/coordinator/transport/listen src/coordinator/transport/wire src/coordinator/transport/grpc src/coordinator/transport/http
    src/migration
    src/database/db src/database/history src/database/applier src/database/workload src/database/scratch
    src/database/verify src/database/schema src/database/rows src/database/dropped src/database/rehearsal src/database/capture
    daemon client/cpp src/workflow client/cli client/python tests)
  if(folder MATCHES "^(tests|client/python)$" AND NOT BUILD_TESTING)
    continue()
  endif()
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
include(cmake/unoptimized.cmake)
include(cmake/built_once.cmake)
include(cmake/large_units.cmake)
include(cmake/install.cmake)
