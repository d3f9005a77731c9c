# The tests of the packages that need no package to be built.
if(NOT SYZYGY_ONCE)
  return()
endif()
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
e2e_python(e2e_licences tests.package.test_licences BUILD=${CMAKE_BINARY_DIR})
add_test(NAME unpublished_names WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} COMMAND ${Python3_EXECUTABLE} -B -m unittest tests.package.test_unpublished_names)
add_test(NAME manual_blocks WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} COMMAND ${Python3_EXECUTABLE} -B -m unittest tests.package.test_manual_blocks)
set_tests_properties(unpublished_names manual_blocks PROPERTIES TIMEOUT 60 LABELS "python;unit")
