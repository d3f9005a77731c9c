syzygy_library(syzygy_address address.cpp postgres.cpp postgres_parameters.cpp secret_files.cpp sqlite.cpp)
target_link_libraries(syzygy_address PUBLIC syzygy_base PRIVATE PkgConfig::PQ)
