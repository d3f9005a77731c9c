#include "applier/release_lock.h"

#include <utility>

#include "db/pacing.h"
#include "db/shared_sql.h"

namespace syzygy::applier {
namespace {

constexpr Duration kFirstAttemptMax{3'000};
// The pause between attempts is between this and twice as long. The appliers allow for it (round/relayed.h).
constexpr Duration kReleaseLockPause{2'000};
constexpr Duration kReleaseLockAnswerMax{5'000};
constexpr int kFailuresBeforeWarning = 3;  // a restart of the database is not worth one

struct LockAttempt {
  bool is_held = false;
  std::string obstacle = {};  // empty if this or another instance holds the lock
  bool is_final = false;      // no later attempt can succeed
};

LockAttempt try_release_lock(db::Driver& db, const std::string& target, const ReleaseLock::Instance& instance) {
  if (const auto connected = db.connect(); !connected) return {.obstacle = connected.error().message};
  if (!db.why_no_step_lock().empty()) {
    return {.obstacle = "--database goes through a pooler, where its lock would outlive this instance",
            .is_final = true};
  }
  const auto kept = db.query(db::shared_sql("keep release lock"), {instance.host});
  if (!kept) return {.obstacle = kept.error().message};
  const auto taken = db.query(db::shared_sql("take release lock"), {target, instance.region, instance.release});
  if (!taken) return {.obstacle = taken.error().message};
  const std::string& state = taken->front().front();
  // Not final: a failover can promote it, or point the URL at another server.
  if (state == "standby") return {.obstacle = "--database is a standby, whose locks the applier does not see"};
  return {.is_held = state == "held"};
}

}  // namespace

Result<std::optional<std::vector<ShownRelease>>> read_shown_releases(TargetSession& session) {
  using Shown = std::optional<std::vector<ShownRelease>>;
  if (session.db().sessions() == nullptr) return Shown{};
  const db::Rows rows = SYZYGY_TRY(session.with_retries<db::Rows>("look for unreported instances", [&] {
    return session.db().query(db::shared_sql("release locks"), {session.options().target});
  }));
  std::vector<ShownRelease> shown;
  for (const db::Row& row : rows) {
    if (row[0].empty()) return Shown{};
    shown.push_back({.id = row[0], .region = row[1], .release = row[2], .connection = row[3]});
  }
  return Shown{std::move(shown)};
}

ReleaseLock::ReleaseLock(std::string url, db::TargetOptions options, Instance instance)
    : url_(std::move(url)),
      options_(std::move(options)),
      instance_(std::move(instance)),
      holder_([this](const std::stop_token& stop) { hold(stop); }) {
  std::unique_lock lock(mutex_);
  attempted_.wait_for(lock, kFirstAttemptMax, [this] { return has_attempted_; });
}

std::string ReleaseLock::take_obstacle() {
  const std::scoped_lock lock(mutex_);
  return std::exchange(obstacle_, {});
}

void ReleaseLock::end_attempt(std::string obstacle) {
  const std::scoped_lock lock(mutex_);
  if (!obstacle.empty()) obstacle_ = std::move(obstacle);
  has_attempted_ = true;
  attempted_.notify_all();
}

void ReleaseLock::hold(const std::stop_token& stop) {
  db::TargetOptions options = options_;
  options.quit = stop;  // not the process's: after a stop signal, the application still runs for a while
  options.connect_timeout = options.answer_timeout = kReleaseLockAnswerMax;
  const auto driver = db::postgres_driver(url_, options);
  if (!driver) return end_attempt(driver.error().message);
  db::Driver& db = **driver;
  bool is_held = false;
  int failures = kFailuresBeforeWarning - 1;  // the first attempt warns at once
  do {
    if (is_held && db.query("select 1")) continue;
    db.disconnect();
    LockAttempt attempt = try_release_lock(db, options.target, instance_);
    is_held = attempt.is_held;
    if (!is_held) db.disconnect();
    failures = attempt.obstacle.empty() ? 0 : failures + 1;
    end_attempt(attempt.is_final || failures == kFailuresBeforeWarning ? std::move(attempt.obstacle) : "");
    if (attempt.is_final) return;
  } while (db::pause(std::chrono::duration_cast<Duration>(kReleaseLockPause * (1 + db::chance())), stop));
}

}  // namespace syzygy::applier
