# For the engine's tests and the simulation too: a store that misbehaves by plan.
syzygy_library(syzygy_faulty_store faulty_store.cpp)
target_link_libraries(syzygy_faulty_store PUBLIC syzygy_store)

# A process of its own that uses a store, for the tests that kill it.
add_executable(store_writer store_writer.cpp)
target_link_libraries(store_writer PRIVATE syzygy_store)

# What every store is held to, for the tests of each.
add_library(syzygy_store_conformance OBJECT child.cpp conformance.cpp)
target_link_libraries(syzygy_store_conformance PUBLIC syzygy_store GTest::gtest)
add_dependencies(syzygy_store_conformance store_writer)

syzygy_test(store_test LINK syzygy_store_conformance syzygy_faulty_store SQLite3::SQLite3
  SOURCES faulty_disk.cpp faulty_store_test.cpp memory_test.cpp open_test.cpp server_clock_test.cpp sqlite_disk_test.cpp
  sqlite_test.cpp)

syzygy_test(postgres_store_test WHOLE LINK syzygy_store_conformance syzygy_test_support PkgConfig::PQXX SOURCES postgres_test.cpp)
syzygy_test(redis_store_test WHOLE LINK syzygy_store_conformance syzygy_test_support OpenSSL::Crypto
  SOURCES redis_places_test.cpp redis_test.cpp redis_trouble_test.cpp)

# What takes a test of its own too long for every day (./dev check).
set_tests_properties(redis_store_test PROPERTIES ENVIRONMENT "GTEST_FILTER=-*.Long*")
add_test(NAME redis_store_long COMMAND redis_store_test --gtest_filter=*.Long*)
set_tests_properties(redis_store_long PROPERTIES LABELS long TIMEOUT 300)

# The same random tests, for longer (./dev check).
add_test(NAME store_long
  COMMAND store_test --gtest_filter=*Sigkill*:*LossOfPower*:*AFlippedBit*:*ADamagedLog*)
set_tests_properties(store_long PROPERTIES ENVIRONMENT SYZYGY_LONG=1 LABELS long TIMEOUT 1200)
