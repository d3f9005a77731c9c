# The WebAssembly build (preset `wasm`): the commands that need no database, and nothing else. See client/wasm/README.md.
set(SYZYGY_PORTABLE ON)
set(BUILD_TESTING OFF)
set(SYZYGY_HAS_lld OFF CACHE INTERNAL "Emscripten chooses its linker")
include(cmake/compiler.cmake)
set(CMAKE_POSITION_INDEPENDENT_CODE OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

# The parser reports an error with longjmp(), which becomes an exception too.
add_compile_options(-fwasm-exceptions -sSUPPORT_LONGJMP=wasm -ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
add_link_options(-fwasm-exceptions -sSUPPORT_LONGJMP=wasm)
# libc++'s counterpart of _GLIBCXX_ASSERTIONS, and its std::stop_token.
add_compile_definitions(_LIBCPP_HARDENING_MODE=_LIBCPP_HARDENING_MODE_FAST _LIBCPP_ENABLE_EXPERIMENTAL)
add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-include${CMAKE_SOURCE_DIR}/client/wasm/platform/pointer_iterators.h>)

# The libraries are those of the native build, in the same versions, because their messages are part of the output. Only their own folders of
# /usr/include are visible, since the rest belongs to glibc.
function(header_library target folder)
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/include)
  file(CREATE_LINK /usr/include/${folder} ${CMAKE_BINARY_DIR}/include/${folder} SYMBOLIC)
  add_library(${target} INTERFACE IMPORTED)
  target_include_directories(${target} INTERFACE ${CMAKE_BINARY_DIR}/include)
  target_compile_definitions(${target} INTERFACE ${ARGN})
endfunction()

header_library(fmt::fmt fmt FMT_HEADER_ONLY FMT_CONSTEVAL=)  # clang 21 rejects its check of format strings, which the native build runs
header_library(CLI11::CLI11 CLI)
header_library(tomlplusplus::tomlplusplus toml++)
header_library(Boost::headers boost)

file(CONFIGURE OUTPUT boost_json.cpp CONTENT "#include <boost/json/src.hpp>\n")
add_library(boost_json STATIC ${CMAKE_BINARY_DIR}/boost_json.cpp)
target_link_libraries(boost_json PUBLIC Boost::headers)
add_library(Boost::json ALIAS boost_json)

# It only replays migrations in memory, and has those of Debian's options that decide which statements are valid.
add_library(sqlite STATIC ${SYZYGY_SQLITE_SOURCE}/sqlite3.c)
target_include_directories(sqlite SYSTEM PUBLIC ${SYZYGY_SQLITE_SOURCE})
target_compile_definitions(sqlite PRIVATE SQLITE_THREADSAFE=0 SQLITE_OS_OTHER=1 SQLITE_TEMP_STORE=3 SQLITE_OMIT_LOAD_EXTENSION
  SQLITE_ALLOW_ROWID_IN_VIEW SQLITE_ENABLE_FTS3 SQLITE_ENABLE_FTS3_PARENTHESIS SQLITE_ENABLE_FTS4 SQLITE_ENABLE_FTS5 SQLITE_ENABLE_MATH_FUNCTIONS
  SQLITE_ENABLE_RTREE SQLITE_ENABLE_UPDATE_DELETE_LIMIT SQLITE_SOUNDEX)
target_compile_options(sqlite PRIVATE -w)
set_target_properties(sqlite PROPERTIES C_COMPILER_LAUNCHER "${CMAKE_CXX_COMPILER_LAUNCHER}")
add_library(SQLite3::SQLite3 ALIAS sqlite)

# The packages ship this file (packaging/licences.py).
set(notices "")
foreach(licence IN ITEMS LICENSE system/lib/libc/musl/COPYRIGHT system/lib/libcxx/LICENSE.TXT)
  file(READ ${EMSCRIPTEN_ROOT_PATH}/${licence} text)
  string(APPEND notices "---- ${licence}\n\n${text}\n")
endforeach()
file(WRITE ${CMAKE_BINARY_DIR}/emscripten/emscripten.notice "${notices}")

include(cmake/pg_query.cmake)
include(cmake/commit.cmake)

foreach(folder IN ITEMS src/shared/base src/shared/address src/migration src/database/capture src/database/verify src/workflow client/cli client/wasm)
  add_subdirectory(${folder})
endforeach()
