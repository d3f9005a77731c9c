// transcript.h - the statements that one run of a tool has sent, on all its connections. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace syzygy::capture {

inline constexpr std::size_t kTranscriptStatementsMax = 1'000'000;
inline constexpr std::size_t kTranscriptBytesMax = std::size_t{512} << 20;  // of statements and their parameters

struct Parameter {
  std::optional<std::string> value;  // nullopt: NULL
  bool binary = false;
  std::uint32_t type = 0;  // an OID
  bool declared = false;   // by the client; otherwise the server has inferred it
};

struct Sent {
  enum class Outcome : std::uint8_t { kDone, kFailed, kRolledBack };

  std::string sql;  // one statement
  std::vector<Parameter> parameters = {};
  std::size_t connection = 0;
  std::size_t transaction = 0;  // unique across the connections
  Outcome outcome = Outcome::kDone;
  bool returns_rows = false;  // it has a result set, which may be empty
  bool unrenderable = false;  // a parameter could not be written as a literal
};

struct Transcript {
  std::vector<Sent> statements = {};  // in the order in which the server finished them
  std::size_t logins = 0;             // with the right password
  // Why it is incomplete, to follow "the tool": "connected to another database". Empty if it is complete.
  std::string refusal = {};
  std::size_t statements_max = kTranscriptStatementsMax;
  std::size_t bytes = 0;
  std::size_t transactions = 0;
};

}  // namespace syzygy::capture
