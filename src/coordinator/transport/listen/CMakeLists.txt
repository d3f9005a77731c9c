syzygy_library(syzygy_listen address.cpp tls.cpp)
target_link_libraries(syzygy_listen PUBLIC syzygy_base PRIVATE fmt::fmt OpenSSL::Crypto)
