# What needs no database: the file, the scrubber, and the decisions of --unused-for.
syzygy_library(syzygy_workload_core mentions.cpp removal_uses.cpp removals.cpp scrub.cpp window.cpp workload.cpp renames.cpp)
target_link_libraries(syzygy_workload_core PUBLIC syzygy_base syzygy_migration_effects syzygy_migration_graph syzygy_migration_source)

syzygy_library(syzygy_workload export.cpp monitor.cpp sampler.cpp statistics.cpp system_names.cpp)
target_link_libraries(syzygy_workload PUBLIC syzygy_workload_core syzygy_db_postgres Threads::Threads)
