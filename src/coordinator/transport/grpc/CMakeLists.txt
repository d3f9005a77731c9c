syzygy_library(syzygy_grpc activity.cpp audit.cpp barrier.cpp context.cpp coordinator.cpp fanout.cpp listener.cpp parking.cpp presence.cpp server.cpp
  status.cpp unary_call.cpp watch.cpp)
target_link_libraries(syzygy_grpc PUBLIC syzygy_wire syzygy_listen PRIVATE gRPC::grpc++_reflection absl::synchronization Boost::headers
  fmt::fmt)
