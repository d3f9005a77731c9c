// types.h - what a database reports about itself and its sessions. Plain values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace syzygy::db {

// The election under which a process may change the database.
struct Grant {
  RoundId round;
  Token token;
  IncarnationId incarnation;
};

struct Identity {
  std::string system;    // PostgreSQL: the server's system identifier; SQLite: "sqlite"
  std::string database;  // PostgreSQL: its name; SQLite: the file's canonical path
  std::string id;        // generated in this application's fence row; empty before prepare()
  std::string target;    // the name in that row; empty: none yet
  // The database's location as 16 hexadecimal digits; empty if the server hides it. A place holds one database at a
  // time. A generated id ends with the place where it was generated: "...@PLACE".
  std::string place;
  bool place_is_unique = false;  // the place never changes, and no copy of this database shares it
  bool standby = false;          // the server is a standby, and may lag
};

// The event trigger that checks the token of every DDL statement, as a second defence for wrapped tools. PostgreSQL
// only. It does not cover data changes, or tools that discard the session settings.
struct DdlGuard {
  enum class Mode : std::uint8_t {
    kNone,
    kReject,   // stale tokens are refused
    kRequire,  // also DDL without a token, except from `roles` and sessions that SET syzygy.reason
  };
  Mode mode = Mode::kNone;
  std::vector<std::string> roles;  // login roles, as session_user names them
  bool enabled = true;             // false: ALTER EVENT TRIGGER ... DISABLE
};
std::string_view to_string(DdlGuard::Mode mode);  // "none", "reject", "require"

struct Blocker {
  int pid = 0;          // of the server's session; 0 if it is not visible
  std::string session;  // "session 7 (application_name, state, age)", for messages
  bool break_glass = false;
};

// What `doctor` finds; `next` is a command to type, or empty.
struct Finding {
  std::string name;
  bool ok = true;
  std::string cause;
  std::string next;
};

// The remaining sessions with a given application_name.
struct SessionsLeft {
  bool can_see = false;  // false behind a pooler, or if the database has no sessions; see `why`
  std::vector<int> pids;
  std::string why;
};

// The application_name of the sessions of a wrapped tool: at most 63 bytes, naming round and token.
std::string session_name(const RoundId& round, Token token);

}  // namespace syzygy::db
