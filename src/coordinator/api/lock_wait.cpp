#include "api/lock_wait.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>

namespace syzygy::api {
namespace {

constexpr std::array kLockPhrases = {"a lock was not given", "blocked by", "waiting for a lock", " can be locked, ",
                                     "it waits for "};
constexpr std::int64_t kAttemptsBeforeEscalation = 5;

// The number after the last occurrence of `word`.
std::optional<std::int32_t> number_after(std::string_view note, std::string_view word) {
  const std::size_t at = note.rfind(word);
  if (at == std::string_view::npos) return std::nullopt;
  std::int32_t value = 0;
  const auto read = std::from_chars(note.data() + at + word.size(), note.data() + note.size(), value);
  return read.ec == std::errc{} ? std::optional(value) : std::nullopt;
}

// "session 651 (psql, idle in transaction, for 300 s)"
Lock lock_in(std::string_view note) {
  constexpr std::string_view kSession = "session ";
  // The table, which is named before its holder, may be called "session".
  const std::size_t after_table = note.find(" can be locked, ");
  const std::size_t at = note.find(kSession, after_table == std::string_view::npos ? 0 : after_table);
  Lock lock;
  if (at == std::string_view::npos) return lock;
  std::from_chars(note.data() + at + kSession.size(), note.data() + note.size(), lock.pid);
  if (lock.pid == 0) return lock;
  const std::size_t open = note.find('(', at);
  const std::size_t close = note.find(')', at);
  const bool described = close != std::string_view::npos && open < close && open < at + 24;
  lock.holder = described ? std::string(note.substr(at, close + 1 - at)) : "session " + std::to_string(lock.pid);
  return lock;
}

}  // namespace

NextCommand suggest_termination(int pid) {
  return {"psql \"DATABASE-URL\" -c 'SELECT pg_terminate_backend(" + std::to_string(pid) + ")'",
          "Terminate the session that holds the lock, if that is safe"};
}

// "a lock was not given within 500 ms, session 651 (...) holds one: ...; attempt 3 of 60 in 4000 ms". Later releases
// omit "of 60" and append "; giving up in 4 min (--lock-patience)".
std::optional<LockWait> parse_legacy_lock_wait(std::string_view note) {
  if (std::ranges::none_of(kLockPhrases, [&](std::string_view phrase) { return note.contains(phrase); }))
    return std::nullopt;
  note = note.substr(0, note.rfind("; giving up in "));
  LockWait wait;
  wait.lock = lock_in(note);
  wait.attempt = number_after(note, "attempt ");
  if (!wait.attempt) return wait;
  wait.attempts_max = number_after(note, "attempt " + std::to_string(*wait.attempt) + " of ");
  if (const auto in = number_after(note, " in "); in && note.ends_with(" ms")) wait.retry_in = Duration{*in};
  wait.needs_operator = *wait.attempt > kAttemptsBeforeEscalation;
  return wait;
}

}  // namespace syzygy::api
