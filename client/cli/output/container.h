// container.h - tells the user of the portable program how to repeat a command in the container, which can connect.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace syzygy::cli {

struct Call {
  std::vector<std::string> arguments;       // without the program's name
  std::vector<std::string> variables = {};  // the names in the environment
  std::filesystem::path below_root = {};  // the current directory, relative to the repository's root; empty at the root
};

Call this_call(int argc, const char* const* argv);

// Several lines, with the commands that build and run the image. Placeholders replace arguments that may hold a secret.
std::string container_advice(const Call& call);

}  // namespace syzygy::cli
