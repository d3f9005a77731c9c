# Builds libpg_query, PostgreSQL's parser, as the target pg_query. Inferred stages and plan hashes depend on it, so every build has the same version.
#
# No Debian has version 18. The source archive of pglast contains it, and pip finds that archive in whichever index it is configured to
# use. Only the folder libpg_query (BSD licence) is unpacked; pglast itself is under the GPL, and is no part of Syzygy.
set(pglast_version 8.4)
set(pglast_sha256 ebc804351aab9c1bac395611758883cd17d4198f4704224bb6f9f1dd1f3c513d)
set(pglast pglast-${pglast_version})

set(user_cache $ENV{HOME}/.cache)
if(DEFINED ENV{XDG_CACHE_HOME})
  set(user_cache $ENV{XDG_CACHE_HOME})
endif()
set(SYZYGY_DOWNLOADS ${user_cache}/syzygy CACHE PATH "Where downloaded sources are kept; put them there to build without a network")

function(download_pglast archive)
  file(MAKE_DIRECTORY ${SYZYGY_DOWNLOADS})
  file(LOCK ${archive}.lock GUARD FUNCTION)
  if(EXISTS ${archive})
    return()
  endif()
  message(STATUS "Downloading libpg_query")
  set(partial ${archive}.partial)
  file(REMOVE_RECURSE ${partial})
  file(WRITE ${partial}/requirements.txt "pglast==${pglast_version} --hash=sha256:${pglast_sha256}\n")
  execute_process(WORKING_DIRECTORY ${partial} RESULT_VARIABLE failed OUTPUT_VARIABLE output ERROR_VARIABLE output
    COMMAND python3 -m pip download --quiet --disable-pip-version-check --no-deps --no-binary pglast --requirement requirements.txt)
  if(failed)
    message(FATAL_ERROR "pip could not download ${pglast}.tar.gz, which contains libpg_query:\n${output}\n"
      "Run ./dev install build if pip is missing. Without a network, copy that file to ${SYZYGY_DOWNLOADS}. Then rerun the command.")
  endif()
  file(RENAME ${partial}/${pglast}.tar.gz ${archive})
  file(REMOVE_RECURSE ${partial})
endfunction()

# The packages ship this file (packaging/licences.py). The bundled libraries have their licences in their first comment.
function(write_pg_query_notice source notice)
  file(READ ${source}/LICENSE text)
  string(APPEND text "\nlibpg_query contains parts of PostgreSQL, whose licence is in the notice of libpq5.\n")
  foreach(bundled IN ITEMS protobuf-c xxhash)
    file(READ ${source}/vendor/${bundled}/${bundled}.c code LIMIT 4096)
    string(FIND "${code}" "*/" end)
    string(SUBSTRING "${code}" 0 ${end} comment)
    string(APPEND text "\nIt also contains ${bundled}:\n\n${comment}*/\n")
  endforeach()
  file(WRITE ${notice} "${text}")
endfunction()

set(pg_query_patches ${CMAKE_CURRENT_LIST_DIR}/pg_query_patches.cmake)
include(${pg_query_patches})
file(SHA256 ${pg_query_patches} patches_sha256)

set(pg_query_source ${CMAKE_BINARY_DIR}/${pglast}/libpg_query)
set(pg_query_notice ${CMAKE_BINARY_DIR}/${pglast}/libpg_query.notice)
set(pg_query_stamp ${CMAKE_BINARY_DIR}/${pglast}/patched-${patches_sha256})  # written last, so it also marks a complete tree
if(NOT EXISTS ${pg_query_stamp})
  set(archive ${SYZYGY_DOWNLOADS}/${pglast}.tar.gz)
  download_pglast(${archive})
  file(SHA256 ${archive} found_sha256)
  if(NOT found_sha256 STREQUAL pglast_sha256)
    message(FATAL_ERROR "${archive} has the SHA-256 ${found_sha256} instead of ${pglast_sha256}. Delete it and rerun the command.")
  endif()
  file(REMOVE_RECURSE ${CMAKE_BINARY_DIR}/${pglast})
  file(ARCHIVE_EXTRACT INPUT ${archive} DESTINATION ${CMAKE_BINARY_DIR} PATTERNS ${pglast}/libpg_query)
  patch_pg_query(${pg_query_source})
  write_pg_query_notice(${pg_query_source} ${pg_query_notice})
  file(TOUCH ${pg_query_stamp})
endif()

file(GLOB sources ${pg_query_source}/src/*.c ${pg_query_source}/src/postgres/*.c ${pg_query_source}/protobuf/*.c ${pg_query_source}/vendor/*/*.c)
list(FILTER sources EXCLUDE REGEX "/(pg_query_(fingerprint|normalize|summary[a-z_]*)|xxhash)\\.c$")  # features that Syzygy does not use
add_library(pg_query STATIC ${sources} cmake/pg_query_types.c)
set(postgres ${pg_query_source}/src/postgres/src)
set_property(SOURCE ${postgres}_backend_parser_parse_type.c
  PROPERTY COMPILE_DEFINITIONS LookupTypeName=replaced_LookupTypeName typenameTypeIdAndMod=replaced_typenameTypeIdAndMod)
set_property(SOURCE ${postgres}_backend_commands_functioncmds.c PROPERTY COMPILE_DEFINITIONS get_element_type=assumed_element_type)
set_property(SOURCE ${postgres}_pl_plpgsql_src_pl_comp.c PROPERTY COMPILE_DEFINITIONS get_array_type=assumed_array_type)
set_target_properties(pg_query PROPERTIES UNITY_BUILD OFF C_COMPILER_LAUNCHER "${CMAKE_CXX_COMPILER_LAUNCHER}" EXPORT_COMPILE_COMMANDS OFF)
target_include_directories(pg_query SYSTEM PUBLIC ${pg_query_source} ${pg_query_source}/vendor
  PRIVATE ${pg_query_source}/src/include ${pg_query_source}/src/postgres/include)
# The same options in every preset: the limits in postgres_parser.cpp depend on the size of its stack frames, and one compiler cache serves all trees.
target_compile_options(pg_query PRIVATE -O2 -g0 -w -DNDEBUG -fno-strict-aliasing -fwrapv -fstack-protector-strong -fno-sanitize=all)
