#include <algorithm>
#include <optional>
#include <span>

#include "api/redaction.h"
#include "base/database_errors.h"
#include "base/phrase.h"

namespace syzygy::api {
namespace {

// Whole messages that a client writes itself.
constexpr std::string_view kClientMessages[] = {
    "{word} succeeded",
    "{word} exited with code {n}",
    "{type}: the command was stopped, but the end of its database sessions cannot be verified",
    "{type}: the command was stopped, but the end of its database sessions cannot be verified without --database",
    "step {word} is no longer pending in this database, and was not run",
    "the pending migrations differ from the round's remaining steps; nothing was run",
    "step {word} may be partly applied: it runs outside a transaction, and its connection was lost",
    "{word} runs outside a transaction, and its connection was lost: it may be partly applied",
    "the connection was lost {n} times during step {word}, and the step was rolled back each time {*}",
    "blocked while claiming the fence",
    "stopped while claiming the fence",
    "could not recompute the plan: {*}",
    "PostgreSQL {word} at {word} rejected the connection: {*}",
    "the command {word} was not found; nothing was run",
    "the command {word} cannot be executed; nothing was run",
    "the command was not started: {*}",
    "stopped after --apply-timeout {time}, rolled back",
    "fenced out by token {n}",
    "blocked by session {n} {()}",
    "PostgreSQL {word} at {word} cannot be reached: {*}",
    "PostgreSQL {word} at {word} is not ready: {*}",
    "PostgreSQL {word} at {word} is the target {*}",
};

// What a client writes before ": " and the database's error. The first match counts, and only one: what follows it may
// be row data.
constexpr std::string_view kErrorLocations[] = {
    "{word} failed with {name} at {word}:{n}",  // Django
    "{word} failed with {name}",
    "PostgreSQL {word} at {word}: could not {type}",
    "SQLite {word}: could not {type}",
};

// The same after the name of a migration file.
constexpr std::string_view kFileLocations[] = {
    ":{n}",
    "",
};

// What the CLI writes in place of the database's error.
constexpr std::string_view kClientErrors[] = {
    "timed out after {time} (--lock-patience) waiting for a lock on {word}, held by session {n} {()}",
    "timed out after {time} (--lock-patience) waiting for a lock on {word}, held by {*}",
    "the statement blocked other sessions for longer than --lock-timeout while waiting for a lock",
    "the statement blocked other sessions for longer than --lock-timeout while waiting for a lock {()}",
    "every attempt was cancelled because it blocked other sessions for longer than --yield-after {*}",
    "transaction control is not allowed in a transactional migration; {*}",
    "the migration ended its own transaction, or ran CLOSE ALL",
    "session {n} {()} is still building this index after {time} (--lock-patience)",
    "another run holds it",
};

// The beginnings of the later lines that say what a failed step left behind. They have no placeholders, because a row
// can imitate any later line.
constexpr std::string_view kStepStates[] = {
    "The migration was rolled back",
    "The migration is partly applied",
    "The statement committed an unknown part of its work",
};

std::optional<std::string> match_any_whole(std::span<const std::string_view> phrases, std::string_view text) {
  for (const std::string_view phrase : phrases) {
    if (auto kept = match_whole(phrase, text)) return kept;
  }
  return std::nullopt;
}

// Removes a last line "SQLSTATE: 23505" and returns the code.
std::string_view take_sql_state(std::string_view& message) {
  constexpr std::string_view kLabel = "\nSQLSTATE: ";
  constexpr std::size_t kCodeBytes = 5;
  if (message.size() < kLabel.size() + kCodeBytes) return {};
  const std::string_view before = message.substr(0, message.size() - kCodeBytes);
  const std::string_view code = message.substr(before.size());
  if (!before.ends_with(kLabel) || !is_sql_state(code)) return {};
  message = before.substr(0, before.size() - kLabel.size());
  return code;
}

std::optional<PhraseMatch> match_location(std::span<const std::string_view> phrases, std::string_view line) {
  for (const std::string_view phrase : phrases) {
    auto match = match_phrase(phrase, line);
    if (match && (match->rest.empty() || match->rest.starts_with(": "))) return match;
  }
  return std::nullopt;
}

std::optional<PhraseMatch> match_file_location(std::string_view line) {
  const std::string_view file = line.substr(0, line.find_first_of(":\"'"));
  if (!file.ends_with(".sql") || file.size() > kPlaceholderBytesMax) return std::nullopt;
  auto match = match_location(kFileLocations, line.substr(file.size()));
  if (match) match->kept.insert(0, file);
  return match;
}

}  // namespace

std::string redact_error(std::string_view message) {
  std::string_view sql_state = take_sql_state(message);
  if (message.empty()) return {};
  if (auto kept = match_any_whole(kClientMessages, message)) return *std::move(kept);

  std::string_view line = message.substr(0, message.find('\n'));
  const auto in_file = match_file_location(line);
  std::string out;
  if (const auto location = in_file ? in_file : match_location(kErrorLocations, line)) {
    out = location->kept + (location->rest.empty() ? "" : ": ");
    line = location->rest.substr(location->rest.empty() ? 0 : 2);
  }
  bool omitted = false;
  if (const auto own = in_file ? match_any_whole(kClientErrors, line) : std::nullopt) {
    out += *own;
  } else if (const auto known = filter_released_database_error(line)) {
    out += known->kept;
    if (sql_state.empty()) sql_state = known->sql_state;
  } else if (!line.empty() || out.empty()) {
    out += kErrorOmitted;
    omitted = true;
  }
  const bool complete = out == message;
  if (!sql_state.empty()) out.append(" (SQLSTATE ").append(sql_state).append(")");
  for (const std::string_view state : kStepStates) {
    if (message.contains("\n" + std::string(state))) out.append("\n").append(state).append(".");
  }
  if (!complete && !omitted) out.append("\n").append(kSeeFullError);
  return out;
}

}  // namespace syzygy::api
