include(GoogleTest)
enable_testing()

# Keep the checkout's path out of the test objects, so that ccache serves them in another checkout too. A unity build includes its
# files by absolute path, which GoogleTest's macros would record through __FILE__.
add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
syzygy_library(syzygy_test_paths paths.cpp)
target_compile_definitions(syzygy_test_paths PRIVATE SYZYGY_SOURCE_DIR="${CMAKE_SOURCE_DIR}" SYZYGY_BUILD_DIR="${CMAKE_BINARY_DIR}")
link_libraries(syzygy_test_paths)

add_custom_target(unit_test_programs)  # what ./dev test unit builds
add_custom_target(core_test_programs)  # what ./dev test builds
add_custom_target(test_programs)  # what ./dev test --all builds
include(selection/core.cmake)

# The walk and the simulations allocate small objects all the time. A larger cache saves a fifth of their time, and huge pages a tenth.
set(tuned_malloc GLIBC_TUNABLES=glibc.malloc.tcache_count=1000:glibc.malloc.hugetlb=1)

# ./dev selects tests by these labels:
#   core            what a plain ./dev test runs (selection/core.cmake)
#   unit            needs no server, browser or third-party tool (./dev test unit)
#   long, planted   too slow for ./dev test --all; ./dev check long runs them
#   claims, compare, verify
#                   what the check of that name runs; ./dev test --all leaves out compare
#   cpu-bound       too slow without optimisation or under a sanitizer
#   no-sanitizer    a sanitizer would learn nothing from it
#   no-tsan         the same for ThreadSanitizer only, or it cannot pass there
#   full-venv       needs all of tests/e2e/requirements.txt
#   needs-TOOL      TOOL is installed first (tests/e2e/support/tools.py)
#   needs-migration-tools, needs-helm, browser
#                   the checks tools, charts and dashboard, which the check test leaves out
#
# syzygy_label(LABEL TEST...): adds a label to tests of the current directory.
function(syzygy_label label)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS ${label})
endfunction()

# syzygy_test(NAME LINK lib... SOURCES file... [LABELS label...] [NO_TSAN case...] [WHOLE] [PARTS test=filter...])
# One GoogleTest program, with a CTest test for each case. Add a file to its component's program instead of adding a program: each unity file
# parses the project's headers and instantiates their templates again.
#   WHOLE    one test for the whole program, because its cases share a server or run long. Such a test starts early until its cost is recorded.
#   PARTS    the cases that match a GoogleTest filter form one test of that name, and are left out of the program's other tests
#   NO_TSAN  cases that cannot pass under ThreadSanitizer
# A program without LABELS that does not link syzygy_test_support, which starts PostgreSQL and Redis, gets the label `unit`.
function(syzygy_test name)
  cmake_parse_arguments(ARG "WHOLE" "" "LINK;SOURCES;LABELS;NO_TSAN;PARTS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE syzygy_options ${ARG_LINK} GTest::gtest GTest::gtest_main GTest::gmock)
  # `if (c) EXPECT_EQ(...)`: the macro guards its own else, which g++ does not see.
  target_compile_options(${name} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-dangling-else>)
  if(NOT ARG_LABELS AND NOT syzygy_test_support IN_LIST ARG_LINK)
    set(ARG_LABELS unit)
    add_dependencies(unit_test_programs ${name})
  endif()

  set(excluded "")
  if(SYZYGY_SANITIZE STREQUAL "thread")
    set(excluded ${ARG_NO_TSAN})
  endif()
  set(whole_tests "")
  foreach(part IN LISTS ARG_PARTS)
    string(REGEX MATCH "(.+)=(.+)" part ${part})
    add_test(NAME ${CMAKE_MATCH_1} COMMAND ${name} --gtest_filter=${CMAKE_MATCH_2})
    list(APPEND whole_tests ${CMAKE_MATCH_1})
    list(APPEND excluded ${CMAKE_MATCH_2})
  endforeach()
  list(JOIN excluded : excluded)

  if(ARG_WHOLE)
    # No flag without a filter, because it would override GTEST_FILTER.
    list(TRANSFORM excluded PREPEND --gtest_filter=-)
    add_test(NAME ${name} COMMAND ${name} ${excluded})
    list(APPEND whole_tests ${name})
  else()
    # A parameter is named as its case names it, or by its place: how it prints may hold addresses, or where this tree stands.
    gtest_discover_tests(${name} TEST_FILTER *-${excluded} NO_PRETTY_VALUES DISCOVERY_TIMEOUT 60 PROPERTIES TIMEOUT 600 LABELS "${ARG_LABELS}")
  endif()
  set_tests_properties(${whole_tests} PROPERTIES TIMEOUT 1800 COST 100 LABELS "${ARG_LABELS}")
endfunction()

# What a build is made for is what it compiles. Benchmarks, and the planted bugs that must be caught, say the same in every build: once is
# enough, with the first compiler and no sanitizer. The fuzz targets' kept inputs are read under sanitizers by libFuzzer, before it looks for
# new ones. ThreadSanitizer learns nothing where there is one thread.
set(folders architecture support base access address planted round store engine api notify transport daemon migration migration/servers applier workload capture client workflow cli e2e package sim fuzz bench)
set(SYZYGY_ONCE ON)
if(SYZYGY_SANITIZE OR CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(SYZYGY_ONCE OFF)
  list(REMOVE_ITEM folders architecture planted bench)
endif()
if(SYZYGY_SANITIZE AND NOT SYZYGY_FUZZ)
  list(REMOVE_ITEM folders fuzz)
endif()
if(SYZYGY_SANITIZE STREQUAL "thread")
  list(REMOVE_ITEM folders base address round migration sim)
endif()
get_directory_property(defined_tests DIRECTORY ${CMAKE_SOURCE_DIR}/client/python TESTS)
foreach(folder IN LISTS folders)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
    get_directory_property(names DIRECTORY ${folder} TESTS)
    list(APPEND defined_tests ${names})
  endif()
endforeach()
add_subdirectory(selection)  # must be the last

# test_programs holds every program except those that ./dev test --all never runs. The target `all` still builds those.
syzygy_targets_below(targets ${CMAKE_SOURCE_DIR})
foreach(target IN LISTS targets)
  get_target_property(type ${target} TYPE)
  if(type STREQUAL "EXECUTABLE" AND NOT target MATCHES "(_bench|planted_test)$")
    add_dependencies(test_programs ${target})
  endif()
endforeach()
