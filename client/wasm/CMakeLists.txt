# Links syzygy-portable as a module that imports only the two functions of platform/host.cpp.

# Objects rather than an archive, so that they replace the C library's definitions.
add_library(syzygy_wasm_platform OBJECT
  platform/errors.cpp platform/files.cpp platform/hashes.cpp platform/host.cpp platform/process.cpp platform/runtime.cpp platform/sqlite_os.cpp
  platform/typed_path.cpp)
target_link_libraries(syzygy_wasm_platform PRIVATE syzygy_base SQLite3::SQLite3)

target_link_libraries(syzygy-portable PRIVATE syzygy_wasm_platform)
set_target_properties(syzygy-portable PROPERTIES OUTPUT_NAME syzygy SUFFIX .wasm RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
target_link_options(syzygy-portable PRIVATE
  -O1  # a higher level optimises the linked code a second time
  -sSTANDALONE_WASM -sAUTO_JS_LIBRARIES=0 -sAUTO_NATIVE_LIBRARIES=0 -sALLOW_MEMORY_GROWTH -sMAXIMUM_MEMORY=4GB
  -sINITIAL_MEMORY=192MB -sSTACK_SIZE=128MB  # for the parser; only the pages that are used take memory
  -Wl,--stack-first  # so that an overflow traps instead of overwriting data
  -Wl,--strip-all,--wrap=emscripten_resize_heap,--wrap=realpath,--wrap=strerror)

# Node 20 has only the first instructions for exceptions, and wasmtime only their successors.
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/syzygy-exnref.wasm DEPENDS syzygy-portable VERBATIM
  COMMAND ${SYZYGY_WASM_OPT} $<TARGET_FILE:syzygy-portable> --translate-to-exnref --output ${CMAKE_BINARY_DIR}/syzygy-exnref.wasm
    --enable-bulk-memory --enable-exception-handling --enable-multivalue --enable-nontrapping-float-to-int --enable-reference-types)
add_custom_target(syzygy-exnref ALL DEPENDS ${CMAKE_BINARY_DIR}/syzygy-exnref.wasm)
