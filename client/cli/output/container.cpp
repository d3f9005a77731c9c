#include "client/cli/output/container.h"

#include <unistd.h>

#include <algorithm>
#include <string_view>

#include "address/address.h"
#include "base/name.h"
#include "base/shell.h"
#include "workflow/check/git.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;

std::string shell_word(const std::string& word) { return for_shell(escape_controls(word)); }

std::string passed_variables(const std::vector<std::string>& names) {
  std::string text = " -e DATABASE_URL";
  for (const std::string& name : names) {
    if (name.starts_with("SYZYGY_") || name == "PGPASSWORD") text += " -e " + shell_word(name);
  }
  return text;
}

std::string shown_arguments(const std::vector<std::string>& arguments) {
  constexpr std::string_view kPasswordCommand = "--password-command";
  std::string text;
  std::string_view previous;
  for (const std::string& argument : arguments) {
    const std::size_t value_at = argument.starts_with("--") ? argument.find('=') + 1 : 0;  // 0 without "="
    const std::string flag = argument.substr(0, value_at);
    const std::string value = argument.substr(value_at);
    const bool is_command = previous == kPasswordCommand || flag.starts_with(kPasswordCommand);
    const bool has_secret = address::without_passwords(value, {value}) != value;
    text += " " + shell_word(is_command ? flag + "COMMAND" : has_secret ? flag + "URL" : argument);
    previous = argument;
  }
  return text;
}

}  // namespace

Call this_call(int argc, const char* const* argv) {
  Call call{{argv + std::min(argc, 1), argv + argc}, {}, workflow::path_below_root()};
  for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    call.variables.emplace_back(text.substr(0, text.find('=')));
  }
  std::ranges::sort(call.variables);
  return call;
}

std::string container_advice(const Call& call) {
  // git needs the whole repository.
  std::string root = "$PWD";
  std::string directory = "/work";
  for (const fs::path& folder : call.below_root) {
    root += "/..";
    directory += "/" + folder.string();
  }
  return "Run it in the container; on Windows, use WSL. Build the image once, in a clone of Syzygy:\n"
         "  docker build -t syzygy .\n"
         "Then run this here, with host.docker.internal for localhost in any address:\n"
         "  docker run --rm -u \"$(id -u):$(id -g)\" -v \"" +
         root + ":/work\" -w " + shell_word(directory) + passed_variables(call.variables) +
         " -e GIT_CONFIG_COUNT=1 -e GIT_CONFIG_KEY_0=safe.directory -e GIT_CONFIG_VALUE_0=/work syzygy syzygy" +
         shown_arguments(call.arguments);
}

}  // namespace syzygy::cli
