# What needs no libpq.
syzygy_library(syzygy_address_core address.cpp sqlite.cpp)
target_link_libraries(syzygy_address_core PUBLIC syzygy_base)
if(SYZYGY_PORTABLE)
  return()
endif()

syzygy_library(syzygy_address postgres.cpp postgres_parameters.cpp secret_files.cpp authorities.cpp)
target_link_libraries(syzygy_address PUBLIC syzygy_address_core PRIVATE PkgConfig::PQ OpenSSL::Crypto)
