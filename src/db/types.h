// types.h - what a database reports about itself and its sessions. Plain values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace syzygy::migration {

// The election under which a process may change the database.
struct Grant {
  RoundId round;
  Token token;
  IncarnationId incarnation;
};

struct Identity {
  std::string system;    // PostgreSQL: the server's system identifier; SQLite: "sqlite"
  std::string database;  // PostgreSQL: its name; SQLite: the file's canonical path
  std::string id;        // minted in the fence row of this application; empty before prepare()
  std::string target;    // the name that this row bears; empty: none yet
  // Where it is, as 16 hexadecimal digits; empty: the server does not say. At one place there is one database at a
  // time. A minted id ends with the place where it was minted: "...@PLACE".
  std::string place;
  bool place_is_its_own = false;  // no copy of this database has that place, and it never gets another one
  bool standby = false;           // the server follows another one, and may lag behind
};

// The event trigger that looks at the token of every DDL statement: a second line behind the fence, for wrapped tools.
// It sees no data (a backfill is no DDL), nothing of tools that drop the session settings, and only PostgreSQL has it.
struct DdlGuard {
  enum class Mode : std::uint8_t {
    kNone,
    kReject,   // stale tokens are refused
    kRequire,  // DDL without a token, too, save for `roles` and for sessions that SET syzygy.reason
  };
  Mode mode = Mode::kNone;
  std::vector<std::string> roles;  // login roles, as session_user names them
  bool enabled = true;             // false: ALTER EVENT TRIGGER ... DISABLE
};
std::string_view to_string(DdlGuard::Mode mode);  // "none", "reject", "require"

struct Blocker {
  int pid = 0;          // of the server's session; 0 where it cannot be seen
  std::string session;  // "application_name, state, since": for people
  bool break_glass = false;
};

// What `doctor` finds; `next` is a command to type, or empty.
struct Finding {
  std::string name;
  bool ok = true;
  std::string cause;
  std::string next;
};

// Are there sessions of that application_name left?
struct SessionsLeft {
  bool can_see = false;  // false: through a pooler, or a database that has none; `why` says
  std::vector<int> pids;
  std::string why;
};

// The application_name of the sessions of a wrapped tool: at most 63 bytes, naming round and token.
std::string session_name(const RoundId& round, Token token);

}  // namespace syzygy::migration
