// start_check.h - decides whether `syzygy run` may start its release on the current schema.
//
// The database decides if it can be read, and otherwise the daemon. A release starts unless one of them shows that it
// cannot run, so an outage of both does not keep the application down. Belongs to one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cpp/client.h"
#include "workflow/failure.h"
#include "workflow/release/release_reader.h"

namespace syzygy::workflow {

class StartCheck {
 public:
  // The references must outlive it. `directory` is nullopt for a release that only the daemon knows.
  StartCheck(const Context& context, const StartOptions& args, Client& client,
             std::optional<std::vector<migration::Migration>> directory);

  // Waits for the release's pre-deploy migrations. If it succeeds, the release may start.
  Attempt<void> await_migrations();

  // The same without a wait, once the instance is reported: a migration may have begun before that closed the gate.
  Attempt<void> confirm(bool daemon_answers);
  // After a confirmed check, the connection stays open for confirm(). Call this before a wait, because thousands of
  // instances may wait at once.
  void disconnect() { database_.reset(); }

  // The start of the time in which the daemon was asked but has not answered. It counts towards --start-within.
  [[nodiscard]] BootTime unanswered_since() const { return unanswered_since_.value_or(BootClock::now()); }
  // Whether the database itself has shown that the release can run, and --start-within is not set. A start or stop
  // then waits only briefly for the daemon.
  [[nodiscard]] bool is_confirmed() const { return confirmed_; }
  [[nodiscard]] Duration patience() const;
  // Whether the release has passed only because of --allow-incompatible.
  [[nodiscard]] bool is_overridden() const { return overridden_; }

 private:
  struct Verdict {
    enum class Kind : std::uint8_t {
      kCompatible,
      kPending,       // its migrations are known to be missing
      kUnmigrated,    // the daemon has seen no migration of the target yet
      kContested,     // a migration that breaks it is in progress, and may stop for a reported instance
      kIncompatible,  // it lacks an applied migration, or has another one under its ID
      kInvalid,       // its directory does not fit the database
      kUnknown,       // it cannot be checked
      kUnanswered,    // the daemon is unreachable
    };
    Kind kind = Kind::kUnknown;
    std::string text;
    int code = 0;  // of kInvalid
  };

  Verdict check();
  Result<ReleaseState> read_database();
  Verdict by_database(const ReleaseState& state);
  Verdict by_daemon();
  Verdict ask_daemon(const v1::Manifest* manifest);
  void record(const v1::Manifest& manifest);
  Bound daemon_bound(Duration most);
  Verdict unanswered(const Error& error);
  [[nodiscard]] Verdict verdict_of(const v1::Compatibility& answer) const;
  Attempt<void> conclude(const Verdict& verdict);

  const Context& context_;
  const Config& config_;
  const StartOptions& args_;
  Client& client_;
  std::optional<ReleaseReader> reader_;
  std::unique_ptr<applier::Target> database_;  // null while disconnected
  bool reads_database_;
  bool database_failed_ = false;  // in the last check()
  bool recorded_ = false;
  bool confirmed_ = false;
  bool overridden_ = false;
  std::optional<BootTime> unanswered_since_;
  Verdict last_;  // what await_migrations() has found
  std::string warned_;
};

}  // namespace syzygy::workflow
