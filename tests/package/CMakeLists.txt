# Today's programs beside those of a released version, whose API is in VERSION.desc (protoc --include_imports --descriptor_set_out).
if(NOT SYZYGY_ONCE)
  return()
endif()
add_executable(older older.cpp)
target_link_libraries(older PRIVATE syzygy_options syzygy_proto)
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
e2e_python(e2e_versions tests.package.test_versions SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy> OLDER=$<TARGET_FILE:older>)
e2e_python(e2e_licences tests.package.test_licences SYZYGYD=$<TARGET_FILE:syzygyd> SYZYGY=$<TARGET_FILE:syzygy> BUILD=${CMAKE_BINARY_DIR})
