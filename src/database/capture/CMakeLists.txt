# Compares the captured files with the code from which they were captured.
syzygy_library(syzygy_capture_files presets.cpp source_binding.cpp sources.cpp)
target_link_libraries(syzygy_capture_files PUBLIC syzygy_migration_source PRIVATE fmt::fmt)
if(SYZYGY_PORTABLE)
  return()
endif()

# What needs no database or process: the wire protocol, the detection of programs, and the files.
syzygy_library(syzygy_capture_core conversation.cpp files.cpp meaning.cpp recording.cpp successor.cpp)
target_link_libraries(syzygy_capture_core PUBLIC syzygy_capture_files PRIVATE syzygy_db fmt::fmt)

syzygy_library(syzygy_capture capture.cpp loopback.cpp proxy.cpp tool_process.cpp tool_step.cpp workbench.cpp)
target_link_libraries(syzygy_capture PUBLIC syzygy_capture_core syzygy_schema PRIVATE fmt::fmt PkgConfig::PQ Threads::Threads)
