# Joins round and store; owns threads and time.
syzygy_library(syzygy_engine barrier_slot.cpp clock.cpp counters.cpp engine.cpp heartbeat.cpp lane.cpp replay.cpp
  barrier_list.cpp record_batches.cpp slot_cache.cpp store_liveness.cpp target_slot.cpp store_format.cpp)
target_link_libraries(syzygy_engine PUBLIC syzygy_round syzygy_store syzygy_base PRIVATE Threads::Threads)
