# The build inside another project (FetchContent or add_subdirectory). It defines syzygy::client, as find_package(syzygy) does, and no
# programs, tests, options or install rules. The parent chooses the compiler, optimisation and linker.

# project() has just given Syzygy's version to a parent that has none.
if(NOT parent_has_version)
  foreach(part IN ITEMS "" _MAJOR _MINOR _PATCH _TWEAK)
    unset(CMAKE_PROJECT_VERSION${part} CACHE)
  endforeach()
endif()

include(${CMAKE_CURRENT_LIST_DIR}/client_libraries.cmake)
syzygy_stop_if_missing()

# These settings apply only to Syzygy's directories.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
add_compile_options(-w)  # the parent's warnings, which may be errors, are meant for its own code

# Replaces the function in compiler.cmake, which passes Syzygy's warnings on to every target that links the library.
function(syzygy_library name)
  add_library(${name} STATIC ${ARGN})
  target_include_directories(${name} SYSTEM PUBLIC ${PROJECT_SOURCE_DIR}/src/shared ${PROJECT_SOURCE_DIR})
endfunction()

foreach(folder IN ITEMS src/shared/base proto client/cpp)
  add_subdirectory(${folder} EXCLUDE_FROM_ALL)
endforeach()
target_include_directories(syzygy_client SYSTEM INTERFACE ${PROJECT_SOURCE_DIR}/client/cpp/installed)
target_compile_features(syzygy_client INTERFACE cxx_std_23)
add_library(syzygy::client ALIAS syzygy_client)
