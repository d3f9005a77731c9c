syzygy_library(syzygy_migration_plan beginning.cpp doors.cpp footprint.cpp plan.cpp stage_order.cpp stage_question.cpp)
target_link_libraries(syzygy_migration_plan PUBLIC syzygy_migration_stage)
