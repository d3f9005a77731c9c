# Language, warnings, sanitizers and the linker: the same for every target.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

set(SYZYGY_SANITIZE "" CACHE STRING "Sanitizers, as for -fsanitize=: address,undefined or thread")
option(SYZYGY_WERROR "Treat warnings as errors; the presets for development do" OFF)
option(SYZYGY_FUZZ "libFuzzer's programs (clang): everything is instrumented for its coverage" OFF)
option(SYZYGY_KILL_POINTS "Kill points for the restart tests; never in a release" OFF)

# A violated precondition of the standard library, such as front() of an empty vector, ends the program before it reads or writes other memory.
add_compile_definitions(_GLIBCXX_ASSERTIONS)

add_library(syzygy_options INTERFACE)
# clang's -Wshadow lets a constructor's parameter bear its member's name, g++ calls that =local.
target_compile_options(syzygy_options INTERFACE -Wall -Wextra -Wpedantic
  $<IF:$<CXX_COMPILER_ID:GNU>,-Wshadow=local,-Wshadow> -Wnon-virtual-dtor -Wconversion -Wno-sign-conversion $<$<BOOL:${SYZYGY_WERROR}>:-Werror>)
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # A class that stands behind a header keeps helpers of its own file; in a unity build that file looks like a header.
  target_compile_options(syzygy_options INTERFACE -Wno-subobject-linkage)
endif()
# A header is included by its component, as in "round/step.h", whichever group of src/ the component is in.
target_include_directories(syzygy_options INTERFACE
  ${CMAKE_SOURCE_DIR}/src/shared ${CMAKE_SOURCE_DIR}/src/coordinator ${CMAKE_SOURCE_DIR}/src/database ${CMAKE_SOURCE_DIR}/src ${CMAKE_SOURCE_DIR})
if(SYZYGY_KILL_POINTS)
  target_compile_definitions(syzygy_options INTERFACE SYZYGY_KILL_POINTS=1)
endif()

if(SYZYGY_SANITIZE)
  # UBSan's vptr check opens a pipe to look at a pointer, and aborts where no descriptor is left, as in the test of just that.
  add_compile_options(-fsanitize=${SYZYGY_SANITIZE} -fno-sanitize=vptr -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${SYZYGY_SANITIZE})
endif()

if(SYZYGY_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
  add_link_options(-fsanitize=fuzzer-no-link)
endif()

find_program(CCACHE ccache)
if(CCACHE)
  # The first two settings let checkouts share objects; the others let ccache accept the precompiled headers of precompiled.cmake.
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1
    CCACHE_PCH_EXTSUM=1 CCACHE_SLOPPINESS=time_macros ${CCACHE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    # CMake's default also names the header's source, by an absolute path that ccache would hash.
    set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
  endif()
endif()
# A faster linker where one is installed, else the compiler's default.
include(CheckLinkerFlag)
set(linker mold)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(linker lld)
endif()
check_linker_flag(CXX -fuse-ld=${linker} SYZYGY_HAS_${linker})
if(SYZYGY_HAS_${linker})
  add_link_options(-fuse-ld=${linker})
endif()

# syzygy_library(NAME SOURCES... ): a static library of one folder, with our warnings.
function(syzygy_library name)
  add_library(${name} STATIC ${ARGN})
  target_link_libraries(${name} PUBLIC $<BUILD_INTERFACE:syzygy_options>)
endfunction()

# syzygy_targets_below(VARIABLE DIRECTORY): the programs and compiled libraries that DIRECTORY and its subdirectories define.
function(syzygy_targets_below variable directory)
  set(found "")
  get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    if(NOT type MATCHES "^(UTILITY|INTERFACE_LIBRARY)$")
      list(APPEND found ${target})
    endif()
  endforeach()
  get_directory_property(children DIRECTORY ${directory} SUBDIRECTORIES)
  foreach(child IN LISTS children)
    syzygy_targets_below(below ${child})
    list(APPEND found ${below})
  endforeach()
  set(${variable} ${found} PARENT_SCOPE)
endfunction()

# syzygy_folder_of(VARIABLE TARGET): the folder that defines the target, such as src/workflow.
function(syzygy_folder_of variable target)
  get_target_property(directory ${target} SOURCE_DIR)
  file(RELATIVE_PATH directory ${CMAKE_SOURCE_DIR} ${directory})
  set(${variable} "${directory}" PARENT_SCOPE)
endfunction()

# syzygy_product_targets(VARIABLE): the programs and compiled libraries, without the tests and the SQL parser.
function(syzygy_product_targets variable)
  syzygy_targets_below(targets ${CMAKE_SOURCE_DIR})
  foreach(target IN LISTS targets)
    syzygy_folder_of(folder ${target})
    if(NOT folder MATCHES "^(client|daemon|proto|src)(/|$)")
      list(REMOVE_ITEM targets ${target})
    endif()
  endforeach()
  set(${variable} ${targets} PARENT_SCOPE)
endfunction()
