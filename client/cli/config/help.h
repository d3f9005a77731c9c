// help.h - the texts of --help and --help-all.
//
// --help-all lists everything, and is the source of the reference, the manual pages and the completions. --help is
// shorter for the program and for `migrate`, and the same for the other commands.
#pragma once

#include <CLI/CLI.hpp>
#include <cstddef>
#include <string>

namespace syzygy::cli {

inline constexpr std::size_t kFullHelpColumn = 30;  // where descriptions start

// Adds the examples, and the program's introduction. Call it after the commands are declared.
void add_examples(CLI::App& app);

// For the command that `app` has parsed.
std::string short_help(const CLI::App& app);
std::string full_help(const CLI::App& app);

}  // namespace syzygy::cli
