syzygy_test(cli_test LINK syzygy_cli SOURCES child_test.cpp command_line_test.cpp exit_codes_test.cpp gate_output_test.cpp
  narrator_test.cpp regions_test.cpp words_test.cpp deployment_settings_test.cpp)
