// syzygy wait: blocks until the migrations that an image needs are applied. It reads from the daemon or the database,
// and changes only the daemon's record of the release. Thousands of pods may wait at once, so each request is a long
// poll.
#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <iostream>
#include <iterator>
#include <random>

#include "base/backoff.h"
#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/image_check.h"
#include "client/cpp/next_move.h"
#include "db/pacing.h"
#include "migration/stage/unmatched.h"
#include "workflow/daemon/convert.h"
#include "workflow/pending/migrations.h"
#include "workflow/release/awaited.h"
#include "workflow/release/manifest.h"
#include "workflow/release/release_reader.h"
#include "workflow/text/daemon_text.h"
#include "workflow/text/messages.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

constexpr Duration kAskMax{50'000};  // longest poll; jitter shortens it by up to half
constexpr Duration kApartMin{100};   // pause between polls while the target keeps changing
constexpr Duration kApartMax{4'000};
constexpr Duration kCheckInterval{30'000};        // between database checks while the daemon is reachable
constexpr Duration kCheckIntervalOffline{5'000};  // the same while it is unreachable
constexpr Duration kQuiet{10'000};                // time without progress before the cause is printed
constexpr std::size_t kStepsBytesMax = 8 << 20;
constexpr std::uint64_t kEventsBack = 5'000;  // searched for an older run: a few dozen releases

double chance_of_wait() {
  static std::mt19937_64 random{std::random_device{}()};
  return std::uniform_real_distribution<double>(0, 1)(random);
}

std::string steps_text(const std::vector<std::string>& steps) {
  std::string text = legible(steps.front());
  if (steps.size() == 2) text += " and " + legible(steps.back());
  if (steps.size() > 2) text += fmt::format(" and {} more, up to {}", steps.size() - 1, legible(steps.back()));
  return text;
}

std::string applied_text(const workflow::Outstanding& outstanding, bool waited) {
  std::string text = waited ? "the migrations are applied" : "nothing to wait for: the migrations are applied";
  if (outstanding.newer.empty()) return text;
  return text + "; the database is newer than this image: it has " + legible(outstanding.newer) +
         ", which this image does not contain";
}

class StepsWait {
 public:
  // `directory` is null unless it is what is awaited. `reader` is null without a database.
  StepsWait(const Context& context, const WaitArgs& args, workflow::Awaited& awaited,
            const std::vector<migration::Migration>* directory = nullptr, workflow::HistoryReader* reader = nullptr)
      : context_(context),
        args_(args),
        awaited_(awaited),
        directory_(directory),
        reader_(reader),
        until_(plus(BootClock::now(), context.settings.timeout)) {}

  int run() {
    if (const auto over = check_database()) return *over;
    const auto [client, code] = open_client(context_);
    if (client == nullptr) return code;
    client_ = client;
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
  // Checks the database, if one was given. Returns an exit code when the wait is over.
  std::optional<int> check_database() {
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
    if (const int code = workflow::plan_exit_code(found.error()); code != kExitDatabase) {
      return fail(context_, code, found.error().message);
    }
    if (!std::exchange(database_failed_, true))
      context_.reporter.warn("could not read the database; relying on the daemon: " + found.error().message);
    return std::nullopt;
  }

  std::optional<int> ask(Client& client) {
    v1::GetTargetRequest request;
    request.set_target(context_.settings.target);
    const BootTime now = BootClock::now();
    Duration wait{0};
    if (seen_) {
      wait = std::min(jittered(cause_.text() == cause_printed_ ? kAskMax : 2 * kQuiet), until_ - now);
      if (reader_ != nullptr) wait = std::min(wait, std::max(check_at_ - now, Duration{1}));
      request.set_after_revision(seen_->revision());
      request.set_epoch(seen_->epoch());
      *request.mutable_wait() = workflow::duration_to_proto(wait);
    }
    // With a database to fall back on, do not wait long for an unresponsive daemon.
    const Duration grace = reader_ != nullptr ? kCheckIntervalOffline : 2 * kAskMax;
    const auto answer = client.get_target(request, Bound{std::min(until_, plus(now, wait + grace)), &context_.stop});
    if (context_.stop.signal() != 0) return kExitSignalBase + context_.stop.signal();
    if (!answer) return refused(answer.error());
    if (std::exchange(unreachable_, false)) context_.reporter.info("connected to the daemon");
    answered_ = true;
    no_run_seen_ = false;
    const bool moved = !seen_ || seen_->revision() != answer->target().revision();
    seen_ = answer->target();
    if (const auto over = judge(client)) return over;
    if (!moved) {
      apart_ = Backoff{kApartMin, kApartMax};
    } else {
      rest(apart_.pause(chance_of_wait()));
    }
    return std::nullopt;
  }

  std::optional<int> refused(const Error& error) {
    if (error.reason == "TARGET_UNKNOWN") {
      answered_ = true;
      no_run_seen_ = waited_ = true;
      context_.reporter.set_status("waiting for the first syzygy migrate of " + context_.settings.target +
                                   ": the daemon does not know that target yet");
      rest(apart_.pause(chance_of_wait()));
      return std::nullopt;
    }
    if (!may_heal(error)) return fail(context_, error);
    if (reader_ == nullptr && !answered_) return fail(context_, error);
    if (BootClock::now() >= until_) return std::nullopt;
    if (!std::exchange(unreachable_, true)) {
      context_.reporter.warn("the daemon is not responding (" + error.message + ")" +
                             (reader_ != nullptr ? "; checking the database instead" : "; retrying"));
      check_at_ = std::min(check_at_, plus(BootClock::now(), jittered(kCheckIntervalOffline)));
    }
    rest(apart_.pause(chance_of_wait(), error.retry_after));
    return std::nullopt;
  }

  // Replays the target's recent events, once.
  void read_past_events(Client& client) {
    past_events_read_ = true;
    v1::ListEventsRequest request;
    request.set_target(context_.settings.target);
    request.set_page_size(1'000);
    const std::uint64_t newest = seen_->revision();
    request.set_after_revision(newest > kEventsBack ? newest - kEventsBack : 0);
    while (request.after_revision() < newest) {
      const auto page = client.list_events(
          request, Bound{std::min(until_, plus(BootClock::now(), context_.settings.connect_timeout)), &context_.stop});
      if (!page) past_events_read_ = !may_heal(page.error());
      if (!page || page->events().empty()) return;
      if (const v1::Event& first = page->events(0); oldest_.empty() && first.revision() > 1)
        oldest_ = workflow::time_text(first.at());
      for (const v1::Event& event : page->events()) awaited_.learn(event);
      request.set_after_revision(page->events().rbegin()->revision());
    }
  }

  // Evaluates the daemon's view. Returns an exit code when the wait is over.
  std::optional<int> judge(Client& client) {
    auto outstanding = awaited_.outstanding(*seen_);
    if (outstanding && !outstanding->steps.empty() && awaited_.learns() && !past_events_read_ &&
        workflow::round_applying(*seen_, *outstanding) == nullptr) {
      read_past_events(client);
      outstanding = awaited_.outstanding(*seen_);
    }
    if (!outstanding) return fail(context_, workflow::plan_exit_code(outstanding.error()), outstanding.error().message);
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
    const v1::Round* round = workflow::round_applying(*seen_, outstanding_);
    if (round == nullptr) {
      cause_ = {};
      context_.reporter.set_status(
          outstanding->unknown && outstanding_.steps.empty()
              ? "the daemon does not know which migrations are applied; waiting for the next syzygy "
                "migrate"
              : "waiting for " + steps_text(outstanding_.steps) + "; no migration is running yet");
      return std::nullopt;
    }
    const bool failed = round->state() == v1::ROUND_STATE_FAILED;
    if (failed && args_.on_failure == "fail")
      return fail(context_, kExitFailed, complete_daemon_text(context_.settings, workflow::outcome_text(*round)));
    context_.reporter.set_status("waiting for " + steps_text(outstanding_.steps) + ": " +
                                 workflow::round_line(*seen_, *round) +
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
    context_.reporter.info(workflow::cause_text(cause_, command_completer(context_.settings)));
  }

  [[nodiscard]] int check(const workflow::Outstanding& outstanding) const {
    if (directory_ == nullptr) return kExitOk;
    const auto manifest =
        workflow::manifest_of(reader_ != nullptr ? *directory_ : *awaited_.directory(), outstanding.stages);
    if (!manifest) return skip_image_check(context_, args_, "it has too many migrations, or an ID that is too long");
    if (reader_ == nullptr || !reader_->history())
      return check_image(context_, args_, *manifest, std::nullopt, client_);
    return check_image(context_, args_, *manifest, reader_->history_to_compare(), client_);
  }

  int done(const workflow::Outstanding& outstanding) const {
    context_.reporter.set_status("");
    if (const int code = check(outstanding)) return code;
    context_.reporter.info(applied_text(outstanding, waited_));
    return kExitOk;
  }

  int give_up() const {
    context_.reporter.set_status("");
    std::string text = "timed out after " + workflow::duration_text(context_.settings.timeout) + " (--timeout)";
    if (unreachable_)
      return fail(context_, kExitDaemon,
                  text + "; the daemon is not responding. Check that syzygyd is running, or run syzygy doctor");
    const v1::Round* round = seen_ ? workflow::round_applying(*seen_, outstanding_) : nullptr;
    if (round != nullptr) {
      const int code = round->state() == v1::ROUND_STATE_FAILED ? static_cast<int>(kExitFailed)
                       : round->state() == v1::ROUND_STATE_INDETERMINATE
                           ? static_cast<int>(kExitIndeterminate)
                           : workflow::exit_code(waits_for(&*seen_, RoundId{round->id()}));
      return fail(context_, code,
                  text + ": " + complete_daemon_text(context_.settings, workflow::round_line(*seen_, *round)));
    }
    if (seen_ && outstanding_.steps.empty()) {
      return fail(context_, kExitNoQuorum,
                  text +
                      ": the daemon does not know which migrations are applied, because no run has reported them or it "
                      "is older than this client. Pass --database to check the database directly");
    }
    if (no_run_seen_ || outstanding_.steps.empty())
      return fail(context_, kExitNoQuorum,
                  text + ": no syzygy migrate has run for " + context_.settings.target +
                      ". Check --target, or run this release's syzygy migrate");
    return fail(context_, kExitNoQuorum,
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
  const WaitArgs& args_;
  workflow::Awaited& awaited_;
  const std::vector<migration::Migration>* const directory_;
  workflow::HistoryReader* const reader_;
  const BootTime until_;
  std::shared_ptr<Client> client_;  // null until the daemon is needed
  std::optional<v1::Target> seen_;
  workflow::Outstanding outstanding_;
  BootTime check_at_{};
  Backoff apart_{kApartMin, kApartMax};
  bool answered_ = false;
  bool unreachable_ = false;
  bool no_run_seen_ = false;
  bool waited_ = false;
  bool database_failed_ = false;  // the last database check failed
  bool past_events_read_ = false;
  std::string oldest_;  // the time of the oldest event read; empty if no event is missing
  v1::Cause cause_;
  BootTime cause_since_{};
  std::string cause_printed_;
};

Result<std::string> text_of(const std::string& file) {
  std::string text;
  const auto take = [&](std::istream& in) {
    text.assign(std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>());
    return !in.bad();
  };
  std::ifstream in;
  if (file != "-") in.open(file, std::ios::binary);
  if (file != "-" ? !in || !take(in) : !take(std::cin)) {
    return failure(ErrorCode::kInvalidArgument, "STEPS_FILE",
                   "--steps-file " + legible(file) + " cannot be read; check the path and its permissions");
  }
  if (text.size() > kStepsBytesMax) {
    return failure(ErrorCode::kInvalidArgument, "STEPS_FILE",
                   "--steps-file " + legible(file) + " is larger than 8 MiB; check the path");
  }
  return text;
}

}  // namespace

int run_command(const Context& context, const WaitArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.target, "--target", "orders-prod")) return code;
  if (s.pre_deploy && s.post_deploy) {
    return fail(context, kExitUsage,
                "--pre-deploy and --post-deploy are mutually exclusive; omit both to wait for all migrations");
  }
  if (!args.plan_hash.empty() || !args.steps_file.empty()) {
    if (const int code = skip_image_check(context, args, "only --dir lists its migrations")) return code;
  }
  const migration::PlanRequest request = plan_request(s);
  if (!args.plan_hash.empty()) {
    const auto awaited = workflow::awaited_of(TargetName{s.target}, request.stage, args.plan_hash);
    return StepsWait(context, args, *awaited).run();
  }
  if (!args.steps_file.empty()) {
    const auto text = text_of(args.steps_file);
    if (!text) return fail_locally(context, text.error());
    if (text->find_first_not_of(" \t\r\n") == std::string::npos) {
      return fail(
          context, kExitUsage,
          "--steps-file is empty, so the command that writes it has probably failed. Check that command's errors.");
    }
    auto steps = workflow::steps_in(*text);
    if (!steps) return fail_locally(context, steps.error());
    if (steps->empty()) {
      context.reporter.info("nothing to wait for: no migration is pending");
      return kExitOk;
    }
    const auto awaited = workflow::awaited_of(std::move(*steps));
    return StepsWait(context, args, *awaited).run();
  }
  if (const int code = require(context, s.dir, "--dir", "migrations")) return code;
  std::vector<std::string> notes;
  auto directory = migration::read_directory(s.dir, source_options(s, &notes));
  for (const std::string& note : notes) context.reporter.info(note);
  if (!directory) return fail(context, workflow::plan_exit_code(directory.error()), directory.error().message);
  for (const std::string& why : migration::unmatched(s.stages, *directory)) context.reporter.warn(why);
  const auto awaited = workflow::awaited_of(*directory, request);
  if (s.database.empty()) return StepsWait(context, args, *awaited, &*directory).run();
  workflow::HistoryReader reader(context, *directory, request);
  return StepsWait(context, args, *awaited, &*directory, &reader).run();
}

}  // namespace syzygy::cli
