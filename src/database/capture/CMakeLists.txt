set(embed ${CMAKE_SOURCE_DIR}/src/coordinator/transport/http/embed.cmake)
set(initializer ${CMAKE_CURRENT_BINARY_DIR}/rails_initializer.cpp)
add_custom_command(OUTPUT ${initializer}
  COMMAND ${CMAKE_COMMAND} -D OUT=${initializer} -D HEADER=capture/rails.h -D NAMESPACE=syzygy::capture
    -D FILES=kInitializer=${CMAKE_CURRENT_SOURCE_DIR}/syzygy_columns.rb -P ${embed}
  DEPENDS syzygy_columns.rb ${embed}
  VERBATIM)

# Compares the captured files with the code from which they were captured.
syzygy_library(syzygy_capture_files presets.cpp rails_databases.cpp rails.cpp source_binding.cpp sources.cpp ${initializer})
target_link_libraries(syzygy_capture_files PUBLIC syzygy_migration_source PRIVATE syzygy_migration_plan fmt::fmt)
if(SYZYGY_PORTABLE)
  return()
endif()
add_custom_target(rails_initializer DEPENDS ${initializer})
add_dependencies(generated rails_initializer)

# What needs no database or process: the wire protocol, the detection of programs, and the files.
syzygy_library(syzygy_capture_core conversation.cpp files.cpp meaning.cpp rails_guards.cpp recording.cpp successor.cpp)
target_link_libraries(syzygy_capture_core PUBLIC syzygy_capture_files PRIVATE syzygy_db fmt::fmt)

syzygy_library(syzygy_capture capture.cpp column_list.cpp hidden_columns.cpp loopback.cpp proxy.cpp tool_process.cpp tool_step.cpp workbench.cpp)
target_link_libraries(syzygy_capture PUBLIC syzygy_capture_core syzygy_schema PRIVATE fmt::fmt PkgConfig::PQ Threads::Threads)
