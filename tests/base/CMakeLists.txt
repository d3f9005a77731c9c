syzygy_test(base_test LINK syzygy_base
  SOURCES crash_report_test.cpp duration_test.cpp encoding_test.cpp name_test.cpp percent_test.cpp plan_test.cpp process_test.cpp shown_test.cpp text_test.cpp)
