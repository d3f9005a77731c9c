#include "workflow/release/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <random>

#include "base/backoff.h"
#include "base/name.h"
#include "client/cpp/next_move.h"
#include "db/pacing.h"
#include "migration/stage/unmatched.h"
#include "workflow/daemon/convert.h"
#include "workflow/pending/migrations.h"
#include "workflow/release/image_check.h"
#include "workflow/release/recent_ids.h"
#include "workflow/release/release_reader.h"
#include "workflow/text/daemon_text.h"
#include "workflow/text/messages.h"
#include "workflow/text/next_command.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kAskMax{50'000};  // longest poll; jitter shortens it by up to half
constexpr Duration kApartMin{100};   // pause between polls while the target keeps changing
constexpr Duration kApartMax{4'000};
constexpr Duration kCompleteIdsWithin{5'000};
constexpr Duration kCheckInterval{30'000};        // between database checks while the daemon is reachable
constexpr Duration kCheckIntervalOffline{5'000};  // the same while it is unreachable
constexpr Duration kQuiet{10'000};                // time without progress before the cause is printed
constexpr std::uint64_t kEventsBack = 5'000;      // searched for an older run: a few dozen releases

double chance_of_wait() {
  static std::mt19937_64 random{std::random_device{}()};
  return std::uniform_real_distribution<double>(0, 1)(random);
}

std::string steps_text(const std::vector<std::string>& steps) {
  std::string text = escape_controls(steps.front());
  if (steps.size() == 2) text += " and " + escape_controls(steps.back());
  if (steps.size() > 2) text += fmt::format(" and {} more, up to {}", steps.size() - 1, escape_controls(steps.back()));
  return text;
}

std::string applied_text(const Outstanding& outstanding, bool waited) {
  std::string text = waited ? "the migrations are applied" : "nothing to wait for: the migrations are applied";
  if (outstanding.newer.empty()) return text;
  return text + "; the database is newer than this image: it has " + escape_controls(outstanding.newer) +
         ", which this image does not contain";
}

// The result, once the wait is over.
using WaitEnd = std::optional<Attempt<void>>;

class StepsWait {
 public:
  // `directory` is null unless it is what is awaited. `reader` is null without a database.
  StepsWait(const Context& context, const WaitOptions& args, const Connect& connect, Awaited& awaited,
            const std::vector<migration::Migration>* directory = nullptr, HistoryReader* reader = nullptr)
      : context_(context),
        args_(args),
        connect_(connect),
        awaited_(awaited),
        directory_(directory),
        reader_(reader),
        until_(plus(BootClock::now(), context.config.timeout)) {}

  Attempt<void> run() {
    if (const auto over = check_database()) return *over;
    client_ = SYZYGY_TRY(connect_());
    while (true) {
      if (BootClock::now() >= until_) return give_up();
      if (const auto over = ask(*client_)) return *over;
      context_.reporter.tick();
      print_cause();
      if (reader_ != nullptr && BootClock::now() >= check_at_) {
        if (const auto over = check_database()) return *over;
      }
    }
  }

 private:
  // Checks the database, if one was given.
  WaitEnd check_database() {
    if (reader_ == nullptr) return std::nullopt;
    auto found = reader_->outstanding();
    check_at_ = plus(BootClock::now(), jittered(unreachable_ ? kCheckIntervalOffline : kCheckInterval));
    if (found) {
      database_failed_ = false;
      if (found->steps.empty()) return done(*found);
      if (!seen_) context_.reporter.set_status("waiting for " + steps_text(found->steps));
      waited_ = true;
      outstanding_ = std::move(*found);
      return std::nullopt;
    }
    if (const int code = plan_exit_code(found.error()); code != kExitDatabase) {
      return exit_with(code, found.error().message);
    }
    if (!std::exchange(database_failed_, true))
      context_.reporter.warn("could not read the database; relying on the daemon: " + found.error().message);
    return std::nullopt;
  }

  WaitEnd ask(Client& client) {
    v1::GetTargetRequest request;
    request.set_target(context_.config.target);
    const BootTime now = BootClock::now();
    Duration wait{0};
    if (seen_) {
      wait = std::min(jittered(cause_.text() == cause_printed_ ? kAskMax : 2 * kQuiet), until_ - now);
      if (reader_ != nullptr) wait = std::min(wait, std::max(check_at_ - now, Duration{1}));
      request.set_after_revision(seen_->revision());
      request.set_epoch(seen_->epoch());
      *request.mutable_wait() = duration_to_proto(wait);
    }
    // With a database to fall back on, do not wait long for an unresponsive daemon.
    const Duration grace = reader_ != nullptr ? kCheckIntervalOffline : 2 * kAskMax;
    const auto answer = client.get_target(request, Bound{std::min(until_, plus(now, wait + grace)), &context_.stop});
    if (context_.stop.signal() != 0) return exit_on(context_.stop.signal());
    if (!answer) return refused(answer.error());
    answered_ = true;
    auto target = completed(client, answer->target());
    if (context_.stop.signal() != 0) return exit_on(context_.stop.signal());
    if (!target) return refused(target.error());
    if (std::exchange(unreachable_, false)) context_.reporter.info("connected to the daemon");
    no_run_seen_ = false;
    const bool moved = !seen_ || seen_->revision() != answer->target().revision();
    seen_ = std::move(*target);
    if (const auto over = judge(client)) return over;
    if (!moved) {
      apart_ = Backoff{kApartMin, kApartMax};
    } else {
      rest(apart_.pause(chance_of_wait()));
    }
    return std::nullopt;
  }

  [[nodiscard]] Result<v1::Target> completed(Client& client, const v1::Target& target) const {
    if (directory_ == nullptr) return target;
    return with_complete_ids(target, *directory_, client, context_.within(kCompleteIdsWithin));
  }

  WaitEnd refused(const Error& error) {
    if (error.reason == "TARGET_UNKNOWN") {
      answered_ = true;
      no_run_seen_ = waited_ = true;
      context_.reporter.set_status("waiting for the first syzygy migrate of " + context_.config.target +
                                   ": the daemon does not know that target yet");
      advise_reader();
      rest(apart_.pause(chance_of_wait()));
      return std::nullopt;
    }
    if (!may_heal(error)) return daemon_failure(context_.config, error);
    if (reader_ == nullptr && !answered_) {
      auto failed = daemon_failure(context_.config, error);
      if (lacks_reader()) failed.error().error.message += std::string("\n") + kReaderAdvice;
      return failed;
    }
    if (BootClock::now() >= until_) return std::nullopt;
    if (!std::exchange(unreachable_, true)) {
      context_.reporter.warn("the daemon is not responding (" + error.message + ")" +
                             (reader_ != nullptr ? "; checking the database instead" : "; retrying"));
      advise_reader();
      check_at_ = std::min(check_at_, plus(BootClock::now(), jittered(kCheckIntervalOffline)));
    }
    rest(apart_.pause(chance_of_wait(), error.retry_after));
    return std::nullopt;
  }

  // Only a directory can be compared with the database.
  [[nodiscard]] bool lacks_reader() const { return directory_ != nullptr && reader_ == nullptr; }

  // Printed at once, because an operator reads a pod's log long before its timeout.
  void advise_reader() {
    if (lacks_reader() && !std::exchange(reader_advised_, true)) context_.reporter.info(kReaderAdvice);
  }

  // Replays the target's recent events, once.
  void read_past_events(Client& client) {
    past_events_read_ = true;
    v1::ListEventsRequest request;
    request.set_target(context_.config.target);
    request.set_page_size(1'000);
    const std::uint64_t newest = seen_->revision();
    request.set_after_revision(newest > kEventsBack ? newest - kEventsBack : 0);
    while (request.after_revision() < newest) {
      const auto page = client.list_events(
          request, Bound{std::min(until_, plus(BootClock::now(), context_.config.connect_timeout)), &context_.stop});
      if (!page) past_events_read_ = !may_heal(page.error());
      if (!page || page->events().empty()) return;
      if (const v1::Event& first = page->events(0); oldest_.empty() && first.revision() > 1)
        oldest_ = time_text(first.at());
      for (const v1::Event& event : page->events()) awaited_.learn(event);
      request.set_after_revision(page->events().rbegin()->revision());
    }
  }

  // Evaluates the daemon's view.
  WaitEnd judge(Client& client) {
    auto outstanding = awaited_.outstanding(*seen_);
    if (outstanding && !outstanding->steps.empty() && awaited_.learns() && !past_events_read_ &&
        round_applying(*seen_, *outstanding) == nullptr) {
      read_past_events(client);
      outstanding = awaited_.outstanding(*seen_);
    }
    if (!outstanding) return exit_with(plan_exit_code(outstanding.error()), outstanding.error().message);
    if (!outstanding->unknown && outstanding->steps.empty()) {
      if (reader_ == nullptr || database_failed_) return done(*outstanding);
      // The database decides, because a standby may lag behind.
      if (const auto over = check_database()) return over;
      if (database_failed_) return done(*outstanding);
      context_.reporter.set_status("applied according to the daemon; waiting for " + steps_text(outstanding_.steps) +
                                   " in the database");
      rest(apart_.pause(chance_of_wait()));
      return std::nullopt;
    }
    waited_ = true;
    if (!outstanding->unknown) outstanding_ = std::move(*outstanding);
    const v1::Round* round = round_applying(*seen_, outstanding_);
    if (round == nullptr) {
      cause_ = {};
      context_.reporter.set_status(
          outstanding->unknown && outstanding_.steps.empty()
              ? "the daemon does not know which migrations are applied; waiting for the next syzygy "
                "migrate"
              : "waiting for " + steps_text(outstanding_.steps) + "; no migration is running yet");
      if (outstanding->unknown) advise_reader();
      return std::nullopt;
    }
    const bool failed = round->state() == v1::ROUND_STATE_FAILED;
    if (failed && args_.on_failure == "fail")
      return exit_with(kExitFailed, complete_daemon_text(context_.config, outcome_text(*round)));
    context_.reporter.set_status("waiting for " + steps_text(outstanding_.steps) + ": " + round_line(*seen_, *round) +
                                 (failed ? "; waiting for the next attempt" : ""));
    if (round->cause().text() != cause_.text() || round->state() != cause_.state()) {
      cause_ = round->cause();
      cause_since_ = BootClock::now();
    }
    return std::nullopt;
  }

  // Prints the cause once the round has made no progress for a while.
  void print_cause() {
    const bool is_stalled =
        cause_.attention() == v1::ATTENTION_NEEDS_SOMEBODY || cause_.attention() == v1::ATTENTION_WAITS;
    if (!is_stalled || cause_.text().empty() || cause_.text() == cause_printed_) return;
    if (BootClock::now() - cause_since_ < kQuiet) return;
    cause_printed_ = cause_.text();
    context_.reporter.info(cause_text(cause_, command_completer(context_.config)));
  }

  [[nodiscard]] Attempt<void> check(const Outstanding& outstanding) const {
    if (directory_ == nullptr) return {};
    const auto manifest = manifest_of(reader_ != nullptr ? *directory_ : *awaited_.directory(), outstanding.stages);
    if (!manifest) return skip_image_check(args_, "it has too many migrations, or an ID that is too long");
    return check_image(context_, args_, *manifest, reader_, [&] { return client_ != nullptr ? client_ : connect_(); });
  }

  Attempt<void> done(const Outstanding& outstanding) const {
    context_.reporter.set_status("");
    SYZYGY_TRY(check(outstanding));
    context_.reporter.info(applied_text(outstanding, waited_));
    return {};
  }

  Attempt<void> give_up() const {
    context_.reporter.set_status("");
    std::string text = "timed out after " + duration_text(context_.config.timeout) + " (--timeout)";
    if (unreachable_ || (database_failed_ && !answered_))
      return exit_with(kExitDaemon,
                       text + "; the daemon is not responding. Check that syzygyd is running, or run syzygy doctor");
    const v1::Round* round = seen_ ? round_applying(*seen_, outstanding_) : nullptr;
    if (round != nullptr) {
      const int code = round->state() == v1::ROUND_STATE_FAILED ? static_cast<int>(kExitFailed)
                       : round->state() == v1::ROUND_STATE_INDETERMINATE
                           ? static_cast<int>(kExitIndeterminate)
                           : exit_code(waits_for(&*seen_, RoundId{round->id()}));
      return exit_with(code, text + ": " + complete_daemon_text(context_.config, round_line(*seen_, *round)));
    }
    if (seen_ && outstanding_.steps.empty()) {
      return exit_with(kExitNoQuorum,
                       text +
                           ": the daemon does not know which migrations are applied, because no run has reported them. "
                           "Pass --database to check the database directly");
    }
    if (no_run_seen_ || outstanding_.steps.empty())
      return exit_with(kExitNoQuorum, text + ": no syzygy migrate has run for " + context_.config.target +
                                          ". Check --target, or run this release's syzygy migrate");
    return exit_with(kExitNoQuorum,
                     text + ": " + steps_text(outstanding_.steps) + (outstanding_.steps.size() == 1 ? " is" : " are") +
                         " pending; no migration is running" +
                         (oldest_.empty() ? "" : "; the daemon has no record of runs before " + oldest_) +
                         ". Run this release's syzygy migrate, or check why its pipeline has not started");
  }

  void rest(Duration pause) const {
    static_cast<void>(db::pause(std::min(pause, std::max(until_ - BootClock::now(), Duration{1})), context_.quit));
  }
  static Duration jittered(Duration most) {
    return most / 2 + Duration(static_cast<Duration::rep>(static_cast<double>(most.count()) / 2 * chance_of_wait()));
  }

  const Context& context_;
  const WaitOptions& args_;
  const Connect& connect_;
  Awaited& awaited_;
  const std::vector<migration::Migration>* const directory_;
  HistoryReader* const reader_;
  const BootTime until_;
  std::shared_ptr<Client> client_;  // null until the daemon is needed
  std::optional<v1::Target> seen_;
  Outstanding outstanding_;
  BootTime check_at_{};
  Backoff apart_{kApartMin, kApartMax};
  bool answered_ = false;
  bool unreachable_ = false;
  bool no_run_seen_ = false;
  bool waited_ = false;
  bool database_failed_ = false;  // the last database check failed
  bool reader_advised_ = false;
  bool past_events_read_ = false;
  std::string oldest_;  // the time of the oldest event read; empty if no event is missing
  v1::Cause cause_;
  BootTime cause_since_{};
  std::string cause_printed_;
};

}  // namespace

Attempt<void> wait_for_directory(const Context& context, const WaitOptions& args, const Connect& connect) {
  const Config& config = context.config;
  auto directory = SYZYGY_TRY(from_plan(read_migrations(context)));
  for (const std::string& why : migration::unmatched(config.stages, directory)) context.reporter.warn(why);
  const migration::PlanRequest request = plan_request(config);
  const auto awaited = awaited_of(directory, request);
  if (config.database.empty()) return StepsWait(context, args, connect, *awaited, &directory).run();
  HistoryReader reader(context, directory, request);
  return StepsWait(context, args, connect, *awaited, &directory, &reader).run();
}

Attempt<void> wait_for_run(const Context& context, const WaitOptions& args, const Connect& connect) {
  const auto awaited =
      awaited_of(TargetName{context.config.target}, plan_request(context.config).stage, args.plan_hash);
  return StepsWait(context, args, connect, *awaited).run();
}

Attempt<void> wait_for_steps(const Context& context, const WaitOptions& args, const Connect& connect,
                             std::vector<std::string> steps) {
  if (!steps.empty()) return StepsWait(context, args, connect, *awaited_of(std::move(steps))).run();
  context.reporter.info("nothing to wait for: no migration is pending");
  return {};
}

}  // namespace syzygy::workflow
