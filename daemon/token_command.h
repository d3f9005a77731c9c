// token_command.h - `syzygyd token`: adds, lists and removes the identities in a token file.
//
// A running daemon reloads the file automatically. A new token is printed once, alone on stdout; the file stores only
// its hash. Single-threaded. Prints all output and returns the exit code.
#pragma once

#include <string>

namespace syzygy::daemon {

struct TokenCommand {
  enum class Kind { kNone, kAdd, kList, kRemove };
  Kind kind = Kind::kNone;
  std::string file;
  std::string name;
  std::string role;         // empty: keep the identity's current value
  std::string targets;      // the same
  std::string certificate;  // if not empty, accept a client certificate with this name instead of a token
  bool older = false;       // remove: only the older of its two tokens
};

int run_token_command(const TokenCommand& command);

}  // namespace syzygy::daemon
