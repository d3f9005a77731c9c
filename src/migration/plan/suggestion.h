// suggestion.h - builds the commands that messages suggest, with the flags that make them work as printed. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// This process's flags, by group. Each is quoted for a shell and begins with a blank, or is empty. Text for the daemon
// uses CommandFlags{}, because other parties read it.
struct CommandFlags {
  std::string target = {};     // --target
  std::string round = {};      // --party, --quorum, --expect, --release; or --local
  std::string database = {};   // --database, --password-command, --application
  std::string directory = {};  // --dir, --format
  std::string daemon = {};     // --daemon, and the flags for TLS and tokens
  std::string reason = {};     // --reason, with a placeholder
  std::string credentials =
      {};  // the token and certificate that `daemon` omits; for a command that runs in this one's place
};

namespace suggested {

enum Group : unsigned {
  kTarget = 1,
  kRound = 2,
  kDatabase = 4,
  kDirectory = 8,
  kDaemon = 16,
  kReason = 32,
  kCredentials = 64
};

struct Command {
  std::string_view name;
  unsigned groups = 0;  // of the flags that it needs
};

inline constexpr Command kAbandon{"abandon", kTarget | kDatabase | kDirectory | kReason};
inline constexpr Command kBackfillCancel{"backfill cancel", kTarget | kDatabase | kDaemon | kReason};
inline constexpr Command kBackfillResume{"backfill resume", kTarget | kDatabase | kDaemon};
inline constexpr Command kBackfillRun{"backfill run", kTarget | kDatabase | kDirectory | kDaemon | kCredentials};
inline constexpr Command kBackfillStatus{"backfill status", kTarget | kDatabase | kDaemon};
inline constexpr Command kDoctor{"doctor", kDaemon | kCredentials};
inline constexpr Command kDroppedPurge{"dropped purge", kDatabase};
inline constexpr Command kDroppedRestore{"dropped restore", kDatabase};
inline constexpr Command kGuardInstall{"guard install", kDatabase};
inline constexpr Command kHistory{"history", kDatabase};
inline constexpr Command kHistoryAccept{"history accept", kTarget | kDatabase | kDirectory | kReason};
inline constexpr Command kHistoryAdopt{"history adopt", kTarget | kDatabase | kDirectory};
inline constexpr Command kHistoryMarkApplied{"history mark-applied", kTarget | kDatabase | kDirectory | kReason};
inline constexpr Command kHistoryOfRounds{"history", kTarget | kDaemon};
inline constexpr Command kHistoryRepair{"history repair", kDatabase | kReason};
inline constexpr Command kList{"list", kDatabase | kDirectory};
inline constexpr Command kMigrate{"migrate", kTarget | kRound | kDatabase | kDirectory | kDaemon | kCredentials};
inline constexpr Command kPresence{"presence", kTarget | kDaemon};
inline constexpr Command kRedo{"redo", kDatabase | kDirectory};
inline constexpr Command kResolve{"resolve", kTarget | kDatabase | kDaemon | kReason};
inline constexpr Command kStatus{"status", kTarget | kDaemon};
inline constexpr Command kTargetList{"target list", kDaemon};
inline constexpr Command kWithdraw{"withdraw", kDirectory | kReason};

}  // namespace suggested

// "syzygy history adopt --at 0007 --target orders --dir migrations". `arguments` are unquoted; "..." is a placeholder.
std::string suggest(const suggested::Command& command, const CommandFlags& flags,
                    const std::vector<std::string>& arguments = {});

// The flags that suggest() appends: each group that the command needs, unless `arguments` has the group's first flag.
std::string missing_flags(const suggested::Command& command, const CommandFlags& flags,
                          const std::vector<std::string>& arguments);

// One argument, quoted for a shell.
std::string shell_argument(const std::string& argument);

}  // namespace syzygy::migration
