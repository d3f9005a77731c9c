# Validates, authorises, maps requests to commands; no wire types.
syzygy_library(syzygy_api alerts.cpp cause.cpp cause_text.cpp gathering_cause.cpp audit_entries.cpp lock_wait.cpp redact_error.cpp
  redact_note.cpp regions.cpp service.cpp summary.cpp validation.cpp activity.cpp activity_cause.cpp activity_codec.cpp
  release_status.cpp release_cause.cpp message_codes.cpp statement_head.cpp heartbeats.cpp target_list.cpp)
target_link_libraries(syzygy_api PUBLIC syzygy_access syzygy_engine syzygy_round syzygy_base)
