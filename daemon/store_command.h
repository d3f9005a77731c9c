// store_command.h - `syzygyd store`: checks, upgrades, migrates or reopens a store without going through a daemon.
//
// A migration marks both stores, under keys that no target uses, so that a daemon never serves an abandoned or
// incomplete store (see refuse_if_moved()). Commands print results to stdout and errors to stderr, and return the exit
// code. Single-threaded.
#pragma once

#include <string>

#include "base/result.h"
#include "store/store.h"

namespace syzygy::daemon {

inline constexpr int kExitFound = 1;  // store check: a check failed
inline constexpr int kExitBusy = 75;  // store migrate, reopen: a store is in use

struct StoreCommand {
  enum class Kind { kNone, kCheck, kMigrate, kReopen, kUpgrade };
  Kind kind = Kind::kNone;
  std::string store;  // --store
  std::string from;
  std::string to;
  bool json = false;
};

int run_store_command(const StoreCommand& command);

// Call before serving. Errors: kFailedPrecondition STORE_MOVED (names the new store) or STORE_INCOMPLETE.
Result<void> refuse_if_moved(store::Store& store);

}  // namespace syzygy::daemon
