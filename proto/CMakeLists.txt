# Generated code is not ours: it is compiled without our warnings.
set(PROTO ${CMAKE_CURRENT_SOURCE_DIR}/syzygy/v1/syzygy.proto)
set(AUDIT ${CMAKE_CURRENT_SOURCE_DIR}/syzygy/v1/audit.proto)
set(ACTIVITY ${CMAKE_CURRENT_SOURCE_DIR}/syzygy/v1/activity.proto)
set(STATUS ${CMAKE_CURRENT_SOURCE_DIR}/syzygy/rpc/status.proto)
set(HEALTH ${CMAKE_CURRENT_SOURCE_DIR}/grpc/health/v1/health.proto)
set(HEALTH_OUT ${CMAKE_CURRENT_BINARY_DIR}/grpc/health/v1)
set(OUT ${CMAKE_CURRENT_BINARY_DIR}/syzygy)
file(MAKE_DIRECTORY ${OUT}/v1 ${OUT}/rpc ${HEALTH_OUT})
add_custom_command(
  OUTPUT ${OUT}/v1/syzygy.pb.cc ${OUT}/v1/syzygy.pb.h ${OUT}/v1/syzygy.grpc.pb.cc ${OUT}/v1/syzygy.grpc.pb.h
  COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR}
          --grpc_out=${CMAKE_CURRENT_BINARY_DIR} --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> ${PROTO}
  DEPENDS ${PROTO}
  VERBATIM)
add_custom_command(
  OUTPUT ${OUT}/v1/audit.pb.cc ${OUT}/v1/audit.pb.h ${OUT}/v1/audit.grpc.pb.cc ${OUT}/v1/audit.grpc.pb.h
  COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR}
          --grpc_out=${CMAKE_CURRENT_BINARY_DIR} --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> ${AUDIT}
  DEPENDS ${AUDIT}
  VERBATIM)
add_custom_command(
  OUTPUT ${OUT}/v1/activity.pb.cc ${OUT}/v1/activity.pb.h ${OUT}/v1/activity.grpc.pb.cc ${OUT}/v1/activity.grpc.pb.h
  COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR}
          --grpc_out=${CMAKE_CURRENT_BINARY_DIR} --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> ${ACTIVITY}
  DEPENDS ${ACTIVITY} ${PROTO}
  VERBATIM)
add_custom_command(
  OUTPUT ${OUT}/rpc/status.pb.cc ${OUT}/rpc/status.pb.h
  COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR} ${STATUS}
  DEPENDS ${STATUS}
  VERBATIM)
add_custom_command(
  OUTPUT ${HEALTH_OUT}/health.pb.cc ${HEALTH_OUT}/health.pb.h
  COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR} ${HEALTH}
  DEPENDS ${HEALTH}
  VERBATIM)
# All that the build writes itself and the sources include; src/coordinator/transport/http adds its own.
if(PROJECT_IS_TOP_LEVEL)  # a parent project may have a target of this name
  add_custom_target(generated DEPENDS ${OUT}/v1/syzygy.pb.h ${OUT}/v1/syzygy.grpc.pb.h ${OUT}/v1/audit.pb.h ${OUT}/v1/audit.grpc.pb.h
    ${OUT}/v1/activity.pb.h ${OUT}/v1/activity.grpc.pb.h ${OUT}/rpc/status.pb.h ${HEALTH_OUT}/health.pb.h)
endif()
add_library(syzygy_proto STATIC ${OUT}/v1/syzygy.pb.cc ${OUT}/v1/syzygy.grpc.pb.cc ${OUT}/v1/audit.pb.cc ${OUT}/v1/audit.grpc.pb.cc ${OUT}/rpc/status.pb.cc
  ${OUT}/v1/activity.pb.cc ${OUT}/v1/activity.grpc.pb.cc ${HEALTH_OUT}/health.pb.cc)
set_target_properties(syzygy_proto PROPERTIES UNITY_BUILD OFF)  # each file of protoc has tables of the same names
target_include_directories(syzygy_proto SYSTEM PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_BINARY_DIR}>)
target_link_libraries(syzygy_proto PUBLIC gRPC::grpc++ protobuf::libprotobuf)
