# The round and the engine with their planted bugs (planted.py), for the mutation tests in tests/round and tests/sim.
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
add_test(NAME planted_patches COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/planted.py check)
set_tests_properties(planted_patches PROPERTIES TIMEOUT 60 LABELS unit)

# planted_library(PART LIBRARY...): syzygy_PART_planted, which is syzygy_PART with a patched copy of each file that has a patch.
function(planted_library part)
  get_target_property(names syzygy_${part} SOURCES)
  file(GLOB patches CONFIGURE_DEPENDS ${part}/*.patch)
  file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/${part})
  set(sources "")
  foreach(name IN LISTS names)
    set(source ${CMAKE_SOURCE_DIR}/src/coordinator/${part}/${name})
    set(patch ${CMAKE_CURRENT_SOURCE_DIR}/${part}/${name}.patch)
    if(patch IN_LIST patches)
      set(copy ${CMAKE_CURRENT_BINARY_DIR}/${part}/${name})
      add_custom_command(OUTPUT ${copy} DEPENDS ${source} ${patch} VERBATIM
        COMMAND patch --quiet --force --fuzz=0 --reject-file=- --output=${copy} ${source} ${patch})
      set(source ${copy})
    endif()
    list(APPEND sources ${source})
  endforeach()
  add_library(syzygy_${part}_planted STATIC EXCLUDE_FROM_ALL ${sources})
  target_compile_options(syzygy_${part}_planted PRIVATE "SHELL:-include tests/planted/${part}.h")
  target_link_libraries(syzygy_${part}_planted PUBLIC syzygy_options ${ARGN})
endfunction()

planted_library(round syzygy_base)
planted_library(engine syzygy_round_planted syzygy_store syzygy_base)
