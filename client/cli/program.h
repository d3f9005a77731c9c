// program.h - what the native program (main.cpp) and the portable one (portable_main.cpp) do around a command: they
// parse the command line, and report exceptions and failed writes to standard output.
#pragma once

#include <functional>
#include <string>

#include "client/cli/config/command_line.h"

namespace syzygy::cli {

struct Program {
  std::string libpq_version;
  // Runs the command and prints its failure. Returns the exit code.
  std::function<int(Invocation&)> run;
};

// The last call in main(); see end() in run/process_exit.h.
int run_program(const Program& program, int argc, char** argv);

}  // namespace syzygy::cli
