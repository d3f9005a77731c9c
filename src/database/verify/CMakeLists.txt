syzygy_library(syzygy_verify_rules rules.cpp)
target_link_libraries(syzygy_verify_rules PUBLIC syzygy_migration_rules)
if(SYZYGY_PORTABLE)
  return()
endif()

syzygy_library(syzygy_verify
  checker.cpp findings.cpp observation.cpp plan_facts.cpp repair.cpp steps.cpp verify.cpp)
target_link_libraries(syzygy_verify PUBLIC syzygy_workload syzygy_scratch syzygy_verify_rules PRIVATE fmt::fmt)
