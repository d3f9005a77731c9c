#include <algorithm>
#include <optional>
#include <span>

#include "api/redaction.h"
#include "api/statement_head.h"
#include "api/validation.h"
#include "base/phrase.h"

namespace syzygy::api {
namespace {

constexpr std::string_view kNoteOmitted = "(see the applier's output)";

// The parts of a note. The first match counts. A notice from the database begins with its severity,
// in the server's language, and so matches none.
constexpr std::string_view kNotePhrases[] = {
    // Lock waits
    "timed out after {n} ms waiting for a lock",
    "waiting for a lock on {text}, held by ",
    "no queries are blocked",
    "rolled back after a deadlock",
    "yielded to the sessions that it blocked",
    "waiting for another process to finish migrating",
    "waiting for another session to finish building this index",
    "the previous run (token {n}) was unfenced and may still be running; waiting {time} (--attest-stopped skips this)",
    "blocking 1 session for {time}",
    "blocking {n} sessions for {time}",
    "terminated",
    "already ended",
    "could not terminate the session: {*}",
    "the transaction conflicted with a concurrent one",
    "waiting for replica PostgreSQL {word} at {word}: ",
    "it is {n} bytes behind",
    "waiting for a lock",
    "waiting for the old session to end",
    "blocked by ",
    "attempt {n}",
    "giving up in {time} (--lock-patience)",
    // Lock holders
    "session {n} {()} on replica PostgreSQL {word} at {word}",
    "session {n} {()}",
    "the old applier",
    "a break-glass run",
    "an unidentified session",
    "another process",
    "a prepared transaction",
    "the prepared transaction ",
    "a process that holds the lock on {word}",
    "a process that is writing to {word}",
    // Progress
    "running {word}",
    "still running after {time}",
    "resuming at statement {n} of {n}; an earlier run applied the preceding ones",
    "resuming at page {n} of {n}",
    "resuming at row {n} of {n}",
    "deleting from {word}",
    "completing a statement that an earlier run left unfinished",
    "dropped the INVALID index {text} left by an earlier build; rebuilding it",
    "PostgreSQL {word} at {word} has not answered for {time} and accepts no new connections {*}",
    "statement {n} of {n}",
    "filling {word}",
    "{n} % done, about {time} left {()}",
    "{n} % done {()}",
    "initializing",
    "building index",
    "waiting for writers before {name}",
    "waiting for readers before marking dead",
    "waiting for readers before dropping",
    "waiting for old snapshots",
    "warning: the backfill of {word} fires these triggers for every row: {type}",
    "warning: the backfill of {word} skips the rows that row-level security hides from this role",
    "PostgreSQL {word} at {word} cannot be reached: {*}",
    "PostgreSQL {word} at {word} is not ready: {*}",
};

// Only after one of those.
constexpr std::string_view kNoteConnectives[] = {
    ", held by ", " and {n} more", " and others", " in {n} ms", ": ", "; ", ", ",
};

// What a client appends to a statement.
constexpr std::string_view kAfterStatement[] = {
    "; attempt {n} ", "; giving up in {time}", "; {n} % done", "; blocked by session {n} (", "; blocking {n} session",
};

std::optional<PhraseMatch> match_first(std::span<const std::string_view> phrases, std::string_view text) {
  for (const std::string_view phrase : phrases) {
    if (auto match = match_phrase(phrase, text)) return match;
  }
  return std::nullopt;
}

std::size_t end_of_statement(std::string_view text) {
  for (std::size_t at = text.find("; ", 1); at != std::string_view::npos; at = text.find("; ", at + 1)) {
    if (match_first(kAfterStatement, text.substr(at))) return at;
  }
  return text.size();
}

}  // namespace

std::string redact_note(std::string_view note) {
  note = note.substr(0, kTextBytesMax);
  std::string out;
  while (!note.empty()) {
    auto match = match_first(kNotePhrases, note);
    if (!match && !out.empty()) match = match_first(kNoteConnectives, note);
    if (match) {
      out += match->kept;
      note = match->rest;
    } else if (out.empty()) {
      const std::string head = statement_head(note);
      return head.empty() ? std::string(kNoteOmitted) : head;
    } else {
      const std::size_t end = end_of_statement(note);
      const std::string head = statement_head(note.substr(0, end));
      out += !head.empty() ? head : out.ends_with(' ') ? "..." : " ...";
      note.remove_prefix(end);
    }
  }
  return out;
}

}  // namespace syzygy::api
