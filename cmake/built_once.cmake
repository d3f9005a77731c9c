# Shortens a build that starts from nothing: the whole product uses precompiled headers, which also hold our most widely used ones. An edit to one of
# those recompiles everything. Included after all targets are defined.
option(SYZYGY_BUILT_ONCE "Prefer a fast first build to fast edits; set by the presets without ccache" OFF)
if(NOT SYZYGY_BUILT_ONCE)
  return()
endif()
include(cmake/precompiled.cmake)

# ccache must be off, because these are not part of the checksum by which it identifies a precompiled header.
set(own <base/activity.h> <db/driver.h> <migration/plan/plan.h> <migration/rules/linter/linter.h> <migration/source/project.h> <round/round.h>
  <store/store.h>)
foreach(target IN ITEMS precompiled_common precompiled_grpc)
  target_precompile_headers(${target} PRIVATE <boost/json.hpp> ${own})
  target_link_libraries(${target} PRIVATE syzygy_options Boost::json)
endforeach()
target_precompile_headers(precompiled_grpc PRIVATE <syzygy/v1/syzygy.pb.h>)
target_include_directories(precompiled_grpc SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/proto)
add_dependencies(precompiled_grpc generated)

syzygy_product_targets(targets)
foreach(target IN LISTS targets)
  use_precompiled_header(${target})
endforeach()
