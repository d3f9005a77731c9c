# A project that includes Syzygy's source, as FetchContent does. tests/package/consumer/syntax.py compiles it.
cmake_minimum_required(VERSION 3.25)
project(party LANGUAGES CXX)
add_subdirectory(../../.. syzygy)
add_executable(party ../../../client/cpp/example/party.cpp)
target_link_libraries(party PRIVATE syzygy::client)
