# Shortens the builds that are made for testing. The folders in SYZYGY_UNOPTIMIZED are compiled at -O0 with precompiled system headers, which takes
# less than half the time of -O1. Included after all targets are defined.
set(SYZYGY_UNOPTIMIZED "" CACHE STRING "Top-level folders to compile at -O0 with precompiled headers; set by the presets")
if(NOT SYZYGY_UNOPTIMIZED)
  return()
endif()

# The tests spend their time in these targets, so a build with tests optimises them, unless it optimises nothing.
set(cpu_bound "^syzygy_(base|round|engine|fleet|migration|cli_settings)|^(sim|round_random_test)$|planted_test$")
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS_DEBUG MATCHES "-O0")
  set(cpu_bound "^$")
endif()

include(cmake/precompiled.cmake)
syzygy_targets_below(targets ${CMAKE_SOURCE_DIR})

# The tests start these programs thousands of times. Strings take a third of their time at -O0.
if(NOT cpu_bound STREQUAL "^$" AND "src" IN_LIST SYZYGY_UNOPTIMIZED AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_library(optimized_templates OBJECT EXCLUDE_FROM_ALL cmake/optimized_templates.cpp)
  target_compile_options(optimized_templates PRIVATE -O2)
  set_target_properties(optimized_templates PROPERTIES UNITY_BUILD OFF)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    if(type STREQUAL "EXECUTABLE")
      add_dependencies(${target} optimized_templates)
      set_property(TARGET ${target} APPEND PROPERTY LINK_DEPENDS $<TARGET_OBJECTS:optimized_templates>)
      target_link_options(${target} PRIVATE $<TARGET_OBJECTS:optimized_templates>)  # as a source, it would follow the program's own objects
      target_link_options(${target} PRIVATE -no-pie)  # or each start relocates 70,000 addresses
    endif()
  endforeach()
endif()

list(JOIN SYZYGY_UNOPTIMIZED | folders)
foreach(target IN LISTS targets)
  syzygy_folder_of(directory ${target})
  if(directory MATCHES "^(${folders})(/|$)" AND NOT target MATCHES "${cpu_bound}")
    use_precompiled_header(${target})
  endif()
endforeach()
