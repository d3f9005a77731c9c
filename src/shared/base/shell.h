// shell.h - shell quoting for the commands that messages suggest.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace syzygy {

// Quotes `word` for a POSIX shell if necessary. NUL bytes cannot be quoted and are dropped.
inline std::string for_shell(std::string_view word) {
  const auto plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("-_./:=@,+%").find(c) != std::string_view::npos;
  };
  if (!word.empty() && std::ranges::all_of(word, plain)) return std::string(word);
  std::string quoted = "'";
  for (const char c : word) {
    if (c == '\0') continue;
    if (c == '\'') {
      quoted += "'\\''";
    } else {
      quoted += c;
    }
  }
  return quoted + "'";
}

}  // namespace syzygy
