syzygy_library(syzygy_store directory_lock.cpp memory.cpp open.cpp postgres.cpp postgres_schema.cpp
  postgres_session.cpp redis.cpp redis_connection.cpp redis_hints.cpp redis_replies.cpp redis_route.cpp redis_url.cpp
  server_clock.cpp sqlite.cpp sqlite_connection.cpp store.cpp)
target_link_libraries(syzygy_store PUBLIC syzygy_base syzygy_address
  PRIVATE SQLite3::SQLite3 PkgConfig::PQXX PkgConfig::PQ PkgConfig::HIREDIS fmt::fmt Boost::headers OpenSSL::SSL OpenSSL::Crypto
  Threads::Threads)
if(PQXX_VERSION VERSION_GREATER_EQUAL 7)  # 7 deprecates calls that 6 needs; their replacements exist only from 7.9
  set_source_files_properties(postgres_session.cpp PROPERTIES COMPILE_OPTIONS -Wno-deprecated-declarations)
endif()
