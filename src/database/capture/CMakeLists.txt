# The captured files, and the code from which they were captured.
syzygy_library(syzygy_capture_files files.cpp presets.cpp source_binding.cpp sources.cpp)
target_link_libraries(syzygy_capture_files PUBLIC syzygy_migration_source PRIVATE fmt::fmt)
if(SYZYGY_PORTABLE)
  return()
endif()

# What needs no database or process: the wire protocol, and the detection of programs.
syzygy_library(syzygy_capture_core conversation.cpp meaning.cpp recording.cpp)
target_link_libraries(syzygy_capture_core PUBLIC syzygy_capture_files PRIVATE syzygy_db fmt::fmt)

syzygy_library(syzygy_capture capture.cpp loopback.cpp proxy.cpp tool_process.cpp tool_step.cpp workbench.cpp)
target_link_libraries(syzygy_capture PUBLIC syzygy_capture_core syzygy_schema PRIVATE fmt::fmt PkgConfig::PQ Threads::Threads)
