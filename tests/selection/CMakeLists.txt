# Gives the tests of all other directories the label `core` (core.cmake) and their cost (costs.txt). CTest runs the generated script after it has
# read those directories, because only then does it know the cases of the GoogleTest programs.
add_dependencies(core_test_programs syzygy syzygyd)

set(script "")
foreach(name IN LISTS core_tests)
  if(TARGET ${name})
    add_dependencies(core_test_programs ${name})
  elseif(SYZYGY_ONCE AND NOT name IN_LIST defined_tests)  # the other builds leave out some folders
    message(FATAL_ERROR "tests/selection/core.cmake lists ${name}, which is neither a test nor a test program")
  endif()
  string(APPEND script "set_tests_properties(${name} \${${name}_TESTS} PROPERTIES LABELS core)\n")  # here CTest adds to the labels
endforeach()

# CTest starts the tests with the highest cost first. One without a record keeps the estimate of syzygy_test() or e2e_command().
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS costs.txt)
file(STRINGS costs.txt records REGEX "^ *[0-9]")
list(TRANSFORM records REPLACE "^ *([0-9]+) (.+)" "set_tests_properties([=[\\2]=] PROPERTIES COST \\1)\n")
string(JOIN "" script "${script}" ${records})

file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/properties.cmake "${script}")
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/properties.cmake)
