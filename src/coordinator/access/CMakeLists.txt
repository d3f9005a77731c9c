# Roles, identities, token files and the audit log's hash chain. Independent of the transports.
syzygy_library(syzygy_access credentials.cpp audit_entry.cpp identity.cpp)
target_link_libraries(syzygy_access PUBLIC syzygy_base PRIVATE OpenSSL::Crypto)
