# Looks for every library before it stops, so that one message names all that are missing.
set(syzygy_missing "")

# syzygy_require(PACKAGE ARGUMENT...): like find_package.
macro(syzygy_require package)
  find_package(${package} ${ARGN} QUIET)
  if(NOT ${package}_FOUND)
    list(APPEND syzygy_missing ${package})
  endif()
endmacro()

# syzygy_require_module(NAME MODULE): defines PkgConfig::NAME.
macro(syzygy_require_module name module)
  if(PkgConfig_FOUND)
    pkg_check_modules(${name} QUIET IMPORTED_TARGET ${module})
  endif()
  if(NOT ${name}_FOUND)
    list(APPEND syzygy_missing ${module})
  endif()
endmacro()

function(syzygy_stop_if_missing)
  if(NOT syzygy_missing)
    return()
  endif()
  list(JOIN syzygy_missing ", " names)
  message(FATAL_ERROR "Syzygy needs these libraries, which are missing or too old: ${names}.\n"
    "To install them with apt, run:\n"
    "  ${PROJECT_SOURCE_DIR}/dev install build unit\n"
    "To get them and a compiler from conda-forge, without root, run:\n"
    "  micromamba create --name syzygy --file ${PROJECT_SOURCE_DIR}/environment.yml\n"
    "  micromamba activate syzygy\n"
    "  CC=clang CXX=clang++ CMAKE_PREFIX_PATH=$CONDA_PREFIX cmake --fresh -G Ninja -S ${CMAKE_SOURCE_DIR} -B ${CMAKE_BINARY_DIR}\n")
endfunction()
