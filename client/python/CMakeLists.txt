# The Python client is not compiled. Its tests need Python alone, and run with every Python that is here: the first in PATH, and those
# that pyenv keeps.
find_package(Python3 3.8 REQUIRED COMPONENTS Interpreter)
file(GLOB pythons $ENV{HOME}/.pyenv/versions/3.*/bin/python3)
foreach(python IN ITEMS ${Python3_EXECUTABLE} ${pythons})
  execute_process(COMMAND ${python} -c "import sys; print('%d.%d' % sys.version_info[:2])" OUTPUT_VARIABLE version
    OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(version VERSION_GREATER_EQUAL 3.8 AND NOT TEST python_client_${version})
    add_test(NAME python_client_${version} COMMAND ${python} -B -W error::ResourceWarning -m unittest discover -t . -s tests
      WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(python_client_${version} PROPERTIES TIMEOUT 600 LABELS "python;unit;no-sanitizer")
  endif()
endforeach()
