# `cmake --install BUILD --component client|daemon|development --prefix PREFIX`: what goes where. Packages are made from the same rules.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

# install_pages(PROGRAM SECTION COMPONENT): the manual and the completions, made from what the program's --help says.
function(install_pages program section component)
  find_package(Python3 QUIET COMPONENTS Interpreter)
  if(NOT Python3_Interpreter_FOUND)
    return()
  endif()
  install(CODE "
    execute_process(COMMAND \"${Python3_EXECUTABLE}\" -B \"${CMAKE_SOURCE_DIR}/packaging/pages.py\" \"$<TARGET_FILE:${program}>\" ${section}
      \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATAROOTDIR}\" COMMAND_ERROR_IS_FATAL ANY)" COMPONENT ${component})
endfunction()

install(TARGETS syzygy RUNTIME COMPONENT client)
install_pages(syzygy 1 client)

install(TARGETS syzygyd RUNTIME COMPONENT daemon)
install_pages(syzygyd 8 daemon)
install(CODE "
  file(READ \"${CMAKE_SOURCE_DIR}/deploy/systemd/syzygyd.service\" unit)
  string(REPLACE /usr/bin/syzygyd \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/syzygyd\" unit \"\${unit}\")
  file(WRITE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/syzygyd.service\" \"\${unit}\")" COMPONENT daemon)

# find_package(syzygy): syzygy::client, the C++ client library, and the API for every other language.
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/syzygy)
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/syzygy)
set_target_properties(syzygy_client PROPERTIES EXPORT_NAME client)
target_compile_features(syzygy_client INTERFACE cxx_std_23)
install(TARGETS syzygy_client syzygy_client_places syzygy_proto syzygy_base EXPORT syzygy ARCHIVE COMPONENT development
  INCLUDES DESTINATION ${headers})
install(EXPORT syzygy NAMESPACE syzygy:: FILE syzygy-targets.cmake DESTINATION ${package} COMPONENT development)
configure_package_config_file(cmake/syzygy-config.cmake.in ${CMAKE_BINARY_DIR}/syzygy-config.cmake INSTALL_DESTINATION ${package}
  PATH_VARS CMAKE_INSTALL_DATADIR)
write_basic_package_version_file(${CMAKE_BINARY_DIR}/syzygy-config-version.cmake COMPATIBILITY SameMinorVersion)
install(FILES ${CMAKE_BINARY_DIR}/syzygy-config.cmake ${CMAKE_BINARY_DIR}/syzygy-config-version.cmake cmake/re2.cmake DESTINATION ${package}
  COMPONENT development)
install(DIRECTORY client/cpp/installed/ DESTINATION ${headers} COMPONENT development FILES_MATCHING PATTERN "*.h")
foreach(name IN ITEMS boot_clock bound client endpoints next_move session stop)
  install(FILES client/cpp/${name}.h DESTINATION ${headers}/client/cpp COMPONENT development)
endforeach()
install(FILES src/shared/base/ids.h src/shared/base/result.h src/shared/base/time.h src/shared/base/version.h DESTINATION ${headers}/base COMPONENT development)
install(FILES ${CMAKE_BINARY_DIR}/proto/syzygy/v1/syzygy.pb.h ${CMAKE_BINARY_DIR}/proto/syzygy/v1/syzygy.grpc.pb.h
  ${CMAKE_BINARY_DIR}/proto/syzygy/v1/audit.pb.h ${CMAKE_BINARY_DIR}/proto/syzygy/v1/audit.grpc.pb.h
  ${CMAKE_BINARY_DIR}/proto/syzygy/v1/activity.pb.h ${CMAKE_BINARY_DIR}/proto/syzygy/v1/activity.grpc.pb.h
  DESTINATION ${headers}/syzygy/v1 COMPONENT development)
install(DIRECTORY proto/ DESTINATION ${CMAKE_INSTALL_DATADIR}/syzygy/proto COMPONENT development FILES_MATCHING PATTERN "*.proto" PATTERN "*.py")
