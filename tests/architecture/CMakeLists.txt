# The arrows between the folders, held against every #include of the tree.
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
add_test(NAME architecture_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/arrows_test.py ${CMAKE_SOURCE_DIR})
set_tests_properties(architecture_test PROPERTIES TIMEOUT 60 LABELS unit)

add_test(NAME portable_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/portable_test.py)
set_tests_properties(portable_test PROPERTIES TIMEOUT 60 LABELS unit)

add_test(NAME messages_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/messages_test.py)
set_tests_properties(messages_test PROPERTIES TIMEOUT 60 LABELS unit)

add_test(NAME token_scans_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/token_scans_test.py)
set_tests_properties(token_scans_test PROPERTIES TIMEOUT 60 LABELS unit)

add_test(NAME python_imports_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/python_imports_test.py)
set_tests_properties(python_imports_test PROPERTIES TIMEOUT 60 LABELS unit)

add_test(NAME parser_patches_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/parser_patches_test.py ${CMAKE_COMMAND})
set_tests_properties(parser_patches_test PROPERTIES TIMEOUT 60 LABELS unit)

add_test(NAME nested_try_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/nested_try_test.py)
set_tests_properties(nested_try_test PROPERTIES TIMEOUT 60 LABELS unit)

add_test(NAME operation_lists_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/operation_lists_test.py)
set_tests_properties(operation_lists_test PROPERTIES TIMEOUT 60 LABELS unit)
