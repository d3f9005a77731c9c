# Validates, authorises, maps requests to commands; no wire types.
syzygy_library(syzygy_api cause.cpp database_errors.cpp deeds.cpp lock_wait.cpp phrase.cpp redact_error.cpp
  redact_note.cpp service.cpp summary.cpp validation.cpp)
target_link_libraries(syzygy_api PUBLIC syzygy_access syzygy_engine syzygy_round syzygy_base)
