# Precompiled headers, for the targets that unoptimized.cmake or built_once.cmake passes to use_precompiled_header().
include_guard()

# Clang rejects a precompiled header that was built with another optimisation, relocation or threading option.
set(header_options -fPIC -pthread)
if(SYZYGY_UNOPTIMIZED)
  list(PREPEND header_options -O0)
endif()
set(expand_includes -frewrite-includes)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(expand_includes -fdirectives-only)
  # hiredis sets _FILE_OFFSET_BITS, with which g++ parses the headers again.
  target_compile_options(PkgConfig::HIREDIS INTERFACE -Wno-error=invalid-pch)
endif()

# precompile(NAME HEADERS header... LINK library...): defines precompiled_NAME, which is built when a target reuses its header.
function(precompile name)
  cmake_parse_arguments(ARG "" "" "HEADERS;LINK" ${ARGN})
  set(target precompiled_${name})
  set(source ${CMAKE_BINARY_DIR}/${target})
  list(TRANSFORM ARG_HEADERS REPLACE "(.+)" "#include <\\1>\n")
  string(JOIN "" includes ${ARG_HEADERS})
  file(CONFIGURE OUTPUT ${source}.h CONTENT "${includes}")
  file(CONFIGURE OUTPUT ${source}.cpp CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${source}.cpp)
  target_link_libraries(${target} PRIVATE ${ARG_LINK})
  target_compile_options(${target} PRIVATE ${header_options} "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
  target_precompile_headers(${target} PRIVATE ${source}.h)

  # The precompiled header contains this tree's path, so it is not cached, and ccache identifies it by a checksum of the headers instead.
  # The checksum also rebuilds it after a package upgrade, which Ninja misses because dpkg installs files with old timestamps.
  set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "" UNITY_BUILD OFF)
  set(header ${CMAKE_BINARY_DIR}/CMakeFiles/${target}.dir/cmake_pch.hxx)
  file(GLOB installed_packages /var/lib/dpkg/status)
  set(paths $<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>)
  add_custom_command(OUTPUT ${header}.pch.sum DEPENDS ${source}.h ${installed_packages} VERBATIM COMMAND_EXPAND_LISTS
    COMMAND ${CMAKE_CXX_COMPILER} -std=c++23 -E ${expand_includes} "$<$<BOOL:${paths}>:-I$<JOIN:${paths},;-I>>" -x c++ - < ${source}.h > ${source}.ii
    COMMAND sha256sum < ${source}.ii > ${source}.sum
    COMMAND ${CMAKE_COMMAND} -E copy_if_different ${source}.sum ${header}.pch.sum)
  target_sources(${target} PRIVATE ${header}.pch.sum)
  set_source_files_properties(${header}.cxx PROPERTIES OBJECT_DEPENDS ${header}.pch.sum)
endfunction()

# Three headers instead of one, because every file pays for loading what it does not use.
set(common algorithm array atomic charconv chrono condition_variable deque expected filesystem fstream functional map memory mutex optional
  random ranges set span sstream stop_token string thread unordered_map unordered_set variant vector fmt/chrono.h fmt/format.h)
precompile(common LINK fmt::fmt HEADERS ${common})
precompile(grpc LINK fmt::fmt Boost::json gRPC::grpc++ HEADERS ${common} boost/json.hpp google/protobuf/generated_message_reflection.h
  google/protobuf/message.h grpcpp/grpcpp.h)
if(BUILD_TESTING)
  precompile(gtest LINK fmt::fmt GTest::gmock HEADERS ${common} gmock/gmock.h gtest/gtest.h)
  target_compile_options(precompiled_gtest PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wpedantic>)  # as in the tests; it changes a predefined macro
endif()

function(use_precompiled_header target)
  syzygy_folder_of(directory ${target})
  get_target_property(libraries ${target} LINK_LIBRARIES)
  if(libraries MATCHES "GTest::")
    set(header gtest)
  elseif(directory MATCHES "^(proto|client|daemon|src/coordinator/transport|src/workflow|tests/bench)")
    set(header grpc)
  else()
    set(header common)
  endif()
  target_compile_options(${target} PRIVATE ${header_options})
  target_precompile_headers(${target} REUSE_FROM precompiled_${header})
  # g++ rejects a precompiled header unless the macros of its libraries are defined, even in a target that does not link them.
  target_compile_definitions(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:$<TARGET_PROPERTY:precompiled_${header},COMPILE_DEFINITIONS>>)
endfunction()
