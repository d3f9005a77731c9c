#include "client/cpp/session.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>
#include "base/reasons.h"
#include "client/cpp/session_impl.h"

namespace syzygy {
namespace {

constexpr Duration kDaemonStartsWithin{2'000};  // until then, a refused connection is no news

using namespace happening;  // NOLINT(google-build-using-namespace): its names are this file's subject

constexpr Duration kRereadApart{1'000};  // many visits at once cause only one reread

google::protobuf::Duration proto_of(Duration d) {
  google::protobuf::Duration out;
  out.set_seconds(d.count() / 1'000);
  out.set_nanos(static_cast<std::int32_t>(d.count() % 1'000 * 1'000'000));
  return out;
}

// False if the database was dropped and recreated while this process waited.
bool same_database(const Pending& a, const Pending& b) {
  return !a.binding || !b.binding || a.binding->minted_id() == b.binding->minted_id();
}

bool is_gathering(const v1::Target* view, const RoundId& round) {
  const v1::Round* own = view != nullptr ? find_round(*view, round) : nullptr;
  return own != nullptr && own->state() == v1::ROUND_STATE_GATHERING;
}

}  // namespace

bool is_last(const Happening& h) {
  return std::holds_alternative<Finished>(h) || std::holds_alternative<Refused>(h) ||
         std::holds_alternative<Unreachable>(h) || std::holds_alternative<PendingFailed>(h) ||
         std::holds_alternative<DeadlineReached>(h) || std::holds_alternative<Stopped>(h);
}

Session::Impl::Impl(std::shared_ptr<Client> client, SessionOptions options, const StopSource* stop)
    : client_(std::move(client)),
      options_(std::move(options)),
      stop_(stop),
      began_(BootClock::now()),
      deadline_(plus(began_, options_.timeout)),
      join_backoff_(client_->options().backoff_first, client_->options().backoff_max),
      rejoin_backoff_(client_->options().backoff_first, client_->options().backoff_max) {
  if (options_.incarnation.empty()) options_.incarnation = random_incarnation();
  self_.incarnation = options_.incarnation;
  epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  if (epoll_ < 0) throw std::system_error(errno, std::generic_category(), "epoll_create1");
  epoll_event readable{};
  readable.events = EPOLLIN;
  ::epoll_ctl(epoll_, EPOLL_CTL_ADD, waker_->fd(), &readable);
  if (stop_ != nullptr) ::epoll_ctl(epoll_, EPOLL_CTL_ADD, stop_->fd(), &readable);
}

Session::Impl::~Impl() {
  close();
  ::close(epoll_);
}

// ---- The caller's thread ----

std::optional<Happening> Session::Impl::next(BootTime until) {
  while (true) {
    if (last_) return last_;
    waker_->clear();
    if (auto happening = turn()) {
      if (is_last(*happening)) last_ = happening;
      return happening;
    }
    const BootTime wake_at = std::min(until, due());
    const bool watch_stop = stop_ != nullptr && !stop_told_;
    if (!waker_->wait(wake_at, watch_stop ? stop_->fd() : -1) && BootClock::now() >= until) return std::nullopt;
  }
}

// Returns the next happening, after doing any work that is due. Nullopt: sleep until due() or a wake-up.
std::optional<Happening> Session::Impl::turn() {
  while (true) {
    if (!queue_.empty()) {
      auto happening = std::move(queue_.front());
      queue_.pop_front();
      return happening;
    }
    if (stop_wanted()) {
      const bool first = !std::exchange(stop_told_, true);
      if (first) ::epoll_ctl(epoll_, EPOLL_CTL_DEL, stop_->fd(), nullptr);  // it stays readable, and is reported now
      if (!busy()) return stop_waiting(stop_->signal());
      if (first) return StopWanted{stop_->signal()};
    }
    if (auto news = tell_news()) return news;

    const Phase before = phase_;
    std::optional<Happening> happening;
    switch (phase_) {
      case Phase::kRead:
        happening = read_and_prepare();
        break;
      case Phase::kJoin:
        happening = go_on_joining();
        break;
      case Phase::kMember:
      case Phase::kLeft:
        happening = decide();
        break;
      case Phase::kLook:
        happening = look();
        break;
    }
    if (happening) return happening;
    if (phase_ == before && queue_.empty()) return std::nullopt;
  }
}

// False if the caller already knows. A daemon with a stalled store is silent at first and reports the cause later,
// which is a new happening.
bool Session::Impl::note_lost_contact(const Error& why) {
  const bool store = is_store_trouble(why);
  if (contact_told_lost_ && (!store || store_told_lost_)) return false;
  store_told_lost_ = store;
  contact_told_lost_ = true;
  return true;
}

// Returns what the background threads have observed.
std::optional<Happening> Session::Impl::tell_news() {
  const std::lock_guard lock(mutex_);
  const Error* lost = renew_lost_ ? &*renew_lost_ : watch_lost_ ? &*watch_lost_ : nullptr;
  if (lost != nullptr && note_lost_contact(*lost)) return ContactLost{*lost, true};
  if (lost == nullptr && contact_told_lost_ && join_flight_ == nullptr && phase_ != Phase::kJoin) {
    contact_told_lost_ = false;
    return ContactRegained{};
  }
  if (self_.running != Token{} && lease_over_told_ != self_.running && lease_is_over()) {
    lease_over_told_ = self_.running;
    return LeaseOver{self_.running};
  }
  if (self_.running != Token{} && severed_ && !severed_told_) {
    severed_told_ = true;
    const v1::Round* round = view_ ? find_round(*view_, self_.running_round) : nullptr;
    return Severed{round != nullptr ? round->sever_reason() : std::string()};
  }
  if (fresh_) {
    fresh_ = false;
    return Changed{view_, self_.round, std::exchange(events_, {}), std::exchange(gap_, false)};
  }
  return std::nullopt;
}

std::optional<Happening> Session::Impl::read_and_prepare() {
  const BootTime now = BootClock::now();
  if (now >= join_deadline()) return deadline_reached(view());
  if (now < join_at_) return std::nullopt;
  auto read = options_.read_pending(cause_);
  if (!read) {
    if (ever_joined_) say_goodbye("the pending migrations could not be read");
    return PendingFailed{std::move(read.error())};
  }
  pending_ = *std::move(read);
  if (!cut_to_prefix(pending_.plan, prefix_)) prefix_.reset();

  join_ = v1::JoinRequest();
  *join_.mutable_request() = next_request();
  join_.set_target(options_.target.value);
  join_.set_party(options_.party.value);
  if (pending_.plan) *join_.mutable_plan() = *pending_.plan;
  if (options_.quorum) *join_.mutable_quorum() = *options_.quorum;
  // The daemon's timeout must not end before this one: the round would expire and be joined again.
  *join_.mutable_timeout() = proto_of(std::max(join_deadline() - BootClock::now(), Duration{1}));
  if (options_.lease.count() > 0) *join_.mutable_lease() = proto_of(options_.lease);
  join_.set_voter_only(options_.voter_only || behind_);
  join_.set_fail_on_divergence(options_.fail_on_divergence);
  join_.set_again(options_.again);
  join_.set_unattended(options_.unattended);
  join_.set_accepts_prefix(options_.accepts_prefix);
  join_.set_pre_deploy(options_.pre_deploy);
  join_.set_deployed(options_.deployed);
  join_.set_fixed_expiry(options_.fixed_expiry);
  if (pending_.manifest) *join_.mutable_manifest() = *pending_.manifest;
  if (options_.vote_for.count() > 0) *join_.mutable_vote_for() = proto_of(options_.vote_for);
  if (options_.hold.count() > 0) *join_.mutable_hold() = proto_of(options_.hold);
  join_.set_checked(pending_.checked || !looked_after_.empty());
  if (pending_.binding) *join_.mutable_binding() = *pending_.binding;
  if (pending_.snapshot) *join_.mutable_snapshot() = *pending_.snapshot;
  join_.set_host(options_.host);
  join_.set_client_version(options_.client_version);
  join_.set_release(options_.release);
  {
    const std::lock_guard lock(mutex_);
    if (const auto known = memory(true)) *join_.mutable_memory() = *known;
  }

  phase_ = Phase::kJoin;
  join_began_ = BootClock::now();
  join_at_ = join_began_;
  joins_in_round_ = 0;
  join_timeout_factor_ = 1;
  join_token_refreshed_ = false;
  join_backoff_.reset();
  return std::nullopt;
}

BootTime Session::Impl::join_until() const {
  // With nothing pending, the result is immediate even if no daemon records the visit.
  if (may_go_unheard()) return std::min(join_deadline(), plus(join_began_, options_.leave_bound));
  // A vote with nothing pending does not wait for the store, or scheduled runs would pile up.
  if (ever_joined_ || (pending_.plan && link().store_trouble())) return join_deadline();
  return std::min(deadline_, plus(join_began_, client_->options().connect_timeout));
}

std::optional<Happening> Session::Impl::go_on_joining() {
  if (!join_flight_) {
    const BootTime now = BootClock::now();
    const bool visit = may_go_unheard();
    const BootTime give_up = join_until();
    if (now >= give_up) {
      Error why = link().unreachable(now - join_began_);
      if (visit) return finish(Ending::kNothingPending, view(), RoundId(), std::move(why.message));
      if (now >= deadline_) return deadline_reached(view(), std::move(why));
      return Unreachable{std::move(why)};
    }
    if (now < join_at_) return std::nullopt;
    const BootTime by = std::min(give_up, plus(now, client_->options().attempt_timeout * join_timeout_factor_));
    join_flight_ = start_flight<v1::JoinResponse>(link(), join_, by, waker_);
    return std::nullopt;
  }
  if (!join_flight_->done()) return std::nullopt;

  const auto flight = std::exchange(join_flight_, nullptr);
  auto landed = land(link(), *flight);
  if (landed) return joined(*std::move(landed), flight->sent_at);
  Failed why = std::move(landed.error());
  if (why.error.code == ErrorCode::kUnauthenticated && !std::exchange(join_token_refreshed_, true) &&
      link().refresh_token()) {
    return go_on_joining();
  }
  if (is_store_trouble(why.error) && pending_.plan) {
    join_began_ = BootClock::now();  // in case the daemon stops answering
    // Other calls give up on a full or read-only store.
    if (!std::exchange(why.passing, true)) link().lost(flight->line(), why, Duration{0});
  }
  if (why.passing && !ever_joined_) {
    if (auto hopeless = link().hopeless(flight->line(), why, join_until(), stop_)) {
      why.error = *std::move(hopeless);
      why.passing = false;
      if (!may_go_unheard()) return Unreachable{std::move(why.error)};
    }
  }
  return join_failed(std::move(why));
}

std::optional<Happening> Session::Impl::join_failed(Failed why) {
  if (!why.passing) {
    // Nothing is pending even if the daemon is unavailable. A rejection, for example of the binding, does matter.
    const bool trouble = why.error.code == ErrorCode::kUnavailable || why.error.code == ErrorCode::kResourceExhausted ||
                         why.error.code == ErrorCode::kInternal;
    if (may_go_unheard() && trouble) {
      return finish(Ending::kNothingPending, view(), RoundId(), std::move(why.error.message));
    }
    return Refused{std::move(why.error)};
  }
  join_timeout_factor_ = why.error.reason == reasons::kNoAnswer ? std::min(join_timeout_factor_ + 1, 6) : 1;
  Duration pause{0};
  if (++joins_in_round_ >= client_->options().endpoints.size()) {
    joins_in_round_ = 0;
    pause = join_backoff_.pause(chance(), why.error.retry_after);
  }
  join_at_ = plus(BootClock::now(), pause);
  if (pause == Duration{0}) return go_on_joining();
  // Every endpoint has failed.
  Error cause = link().store_trouble().value_or(std::move(why.error));
  const Duration grace = std::min(kDaemonStartsWithin, client_->options().connect_timeout / 4);
  const bool may_be_starting = !ever_joined_ && !is_store_trouble(cause) && BootClock::now() < plus(join_began_, grace);
  if (may_be_starting || may_go_unheard() || !note_lost_contact(cause)) return std::nullopt;
  return ContactLost{std::move(cause), false};
}

std::optional<Happening> Session::Impl::joined(const v1::JoinResponse& response, BootTime sent_at) {
  const RoundId round(response.round_id());
  const bool waits = response.verdict() == v1::VERDICT_WAIT || response.verdict() == v1::VERDICT_SETTLE;
  {
    const std::lock_guard lock(mutex_);
    self_.round = round;
    self_.settling = response.verdict() == v1::VERDICT_SETTLE;
    member_ = waits;
    unknown_to_daemon_ = false;
    if (const v1::Round* own = find_round(response.target(), round); own != nullptr && !own->diverged().empty()) {
      diverged_heard_[round.value].assign(own->diverged().begin(), own->diverged().end());
    }
    renew_lost_.reset();
    // The watch may have delivered this state already, when the caller did not yet know its round.
    fresh_ = fresh_ || (waits && view_ != nullptr);
  }
  if (waits) set_lease(sent_at, response.lease_left(), &response.renew_after());
  merge(response.target(), nullptr, false);
  ever_joined_ = true;
  joined_at_ = BootClock::now();

  const View present = view();
  switch (response.verdict()) {
    case v1::VERDICT_DONE:
      if (!response.notice().empty()) queue_.emplace_back(Notice{response.notice()});
      queue_.emplace_back(finish(Ending::kVoted, present, round, {}));
      return std::nullopt;
    case v1::VERDICT_WAIT:
    case v1::VERDICT_SETTLE:
      if (!response.notice().empty()) queue_.emplace_back(Notice{response.notice()});
      phase_ = Phase::kMember;
      // Not the current view: whatever the watch has delivered since is new, even if next() was not called meanwhile.
      decided_ = std::make_shared<const v1::Target>(response.target());
      diverged_told_.clear();
      reread_at_ = plus(joined_at_, options_.reread_every);
      start_threads();
      return std::nullopt;
    case v1::VERDICT_NOTHING_PENDING:
      return finish(Ending::kNothingPending, present, round, response.notice());
    case v1::VERDICT_APPLIED:
      return told(Ending::kAlreadyApplied, present, round, response.notice());
    case v1::VERDICT_FAILED:
      return finish(Ending::kFailed, present, round, response.notice());
    case v1::VERDICT_INDETERMINATE:
      return finish(Ending::kIndeterminate, present, round, response.notice());
    default:
      return Refused{Error{ErrorCode::kInternal,
                           "VERDICT_UNKNOWN",
                           "The daemon answered the join with verdict " + std::to_string(response.verdict()) +
                               ", which this client does not know. Upgrade this client.",
                           {},
                           std::nullopt}};
  }
}

std::optional<Happening> Session::Impl::decide() {
  View view;
  Self self;
  bool unknown = false;
  std::vector<v1::Divergence> heard;
  {
    const std::lock_guard lock(mutex_);
    view = view_;
    self = self_;
    unknown = std::exchange(unknown_to_daemon_, false);
    heard = std::move(diverged_heard_[self.round.value]);
    diverged_heard_.clear();
  }
  const bool busy = self.running != Token{};
  if (phase_ == Phase::kMember && !busy && unknown) {
    join_again();
    return std::nullopt;
  }
  if (view != nullptr) {
    if (!busy) {
      auto others = divergences(*view, self.round);
      if (others != diverged_told_) {
        diverged_told_ = others;
        if (!others.empty()) {
          const v1::Round* own = find_round(*view, self.round);
          return Diverged{{own->diverged().begin(), own->diverged().end()}, view};
        }
      }
      if (!heard.empty() && others.empty()) return Diverged{std::move(heard), view};
    }
    auto happening = std::visit([&](const auto& move) { return follow(view, move); }, next_move(*view, self));
    if (happening) return happening;
  }
  if ((phase_ == Phase::kMember || phase_ == Phase::kLeft) && !busy && BootClock::now() >= deadline_) {
    return deadline_reached(view);
  }
  return std::nullopt;
}

std::optional<Happening> Session::Impl::follow(const View& view, const moves::Wait&) {
  const View before = std::exchange(decided_, view);
  if (phase_ != Phase::kMember) return std::nullopt;
  RoundId round;
  bool idle = false;
  {
    const std::lock_guard lock(mutex_);
    round = self_.round;
    idle = self_.running == Token{} && !self_.settling;
  }
  if (!idle || !is_gathering(view.get(), round) || BootClock::now() >= deadline_) return std::nullopt;
  // Another party came with the whole plan after the prefix was offered: start over, so that the two meet again.
  if (prefix_ && !divergences(*view, round).empty() && BootClock::now() >= reread_at_) prefix_.reset();
  if (before != view && hints_at_change(before.get(), *view, round)) {
    reread_at_ = std::min(reread_at_, plus(reread_last_, kRereadApart));
  }
  if (BootClock::now() < reread_at_) return std::nullopt;
  return reread();
}

std::optional<Happening> Session::Impl::reread() {
  auto read = options_.read_pending(ReadCause::kRegular);
  reread_last_ = BootClock::now();
  reread_at_ = plus(reread_last_, options_.reread_every);
  if (!read) return RereadFailed{std::move(read.error())};
  cut_to_prefix(read->plan, prefix_);
  if (!may_have_left_ && same_plan(read->plan, pending_.plan) && same_database(*read, pending_)) return std::nullopt;
  // Unless it leaves first, the daemon would count this process in two rounds. So it stays, and retries soon.
  if (!say_goodbye("the pending migrations have changed")) {
    may_have_left_ = true;
    reread_at_ = plus(BootClock::now(), std::min(options_.reread_every, options_.leave_bound));
    return std::nullopt;
  }
  join_again();
  return std::nullopt;
}

std::optional<Happening> Session::Impl::follow(const View& view, const moves::Claim& claim) {
  if (phase_ != Phase::kMember) return std::nullopt;
  const v1::Round* round = find_round(*view, claim.round);
  {
    const std::lock_guard lock(mutex_);
    self_.dealt = claim.token;
    self_.running = claim.token;
    self_.running_round = claim.round;
    self_.fenced = false;
    confirmed_ = false;
    token_refused_ = false;
    severed_ = false;
  }
  severed_told_ = false;
  lease_waker_->wake();  // the next renewal names the token
  return Elected{claim.token, claim.settle, *round, view};
}

std::optional<Happening> Session::Impl::follow(const View& view, const moves::Finish& done) {
  switch (done.state) {
    case v1::ROUND_STATE_SUCCEEDED:
      return told(Ending::kApplied, view, done.round);
    case v1::ROUND_STATE_FAILED:
      return finish(Ending::kFailed, view, done.round);
    case v1::ROUND_STATE_DISSOLVED:
      return finish(Ending::kDissolved, view, done.round);
    default:
      return finish(Ending::kIndeterminate, view, done.round);
  }
}

std::optional<Happening> Session::Impl::follow(const View& view, const moves::Rejoin& rejoin) {
  constexpr Duration kClockSkew{250};
  if (phase_ != Phase::kMember) return std::nullopt;
  RoundId round;
  {
    const std::lock_guard lock(mutex_);
    round = self_.round;
  }
  // The daemon expires the round at this process's deadline, by its own clock. Only the view from before that tells
  // what the process waited for.
  const bool timed_out = rejoin.why == moves::Rejoin::Why::kExpired && plus(BootClock::now(), kClockSkew) >= deadline_;
  if (timed_out && is_gathering(decided_.get(), round)) return deadline_reached(decided_);
  if (auto prefix = options_.accepts_prefix ? offered_prefix(*view, round) : std::nullopt) {
    change_prefix(std::move(prefix));
  } else if (const v1::Round* ended = find_round(*view, round); ended != nullptr && stopped_between_steps(*ended)) {
    // Its run may have outlasted the timeout, and only a join tells what the rest waits for.
    change_prefix(std::nullopt);
  } else {
    prefix_.reset();
    join_again();
  }
  return std::nullopt;
}

std::optional<Happening> Session::Impl::follow(const View&, const moves::Stop& stop) {
  Token running;
  {
    const std::lock_guard lock(mutex_);
    running = self_.running;
  }
  if (stop.why == moves::Stop::Why::kSevered) {
    if (std::exchange(severed_told_, true)) return std::nullopt;
    return Severed{stop.reason};
  }
  if (token_lost_told_ == running) return std::nullopt;
  token_lost_told_ = running;
  return TokenLost{running};
}

// No check is needed for a plan that this process applied, or found applied under its own claim.
bool Session::Impl::has_to_look(const View& view, const RoundId& id) const {
  if (!options_.look || !pending_.plan || pending_.plan->opaque()) return false;
  const v1::Round* round = view != nullptr ? find_round(*view, id) : nullptr;
  const std::lock_guard lock(mutex_);
  return round == nullptr || self_.dealt == Token{} || round->outcome().token() != self_.dealt.value;
}

std::optional<Happening> Session::Impl::told(Ending ending, const View& view, const RoundId& round,
                                             std::string warning) {
  if (!has_to_look(view, round)) return succeeded(ending, view, round, std::move(warning));
  told_ = {ending, view, round, std::move(warning)};
  left_before_look_ = phase_ == Phase::kLeft;
  phase_ = Phase::kLook;
  look_at_ = BootClock::now();
  look_until_ = std::min(plus(look_at_, options_.look_patience), deadline_);
  look_backoff_.reset();
  return std::nullopt;
}

std::optional<Happening> Session::Impl::look() {
  const BootTime now = BootClock::now();
  if (now < look_at_) return std::nullopt;
  const auto arrival = options_.look(*pending_.plan);
  if (arrival && arrival->missing.empty()) return succeeded(told_.ending, told_.view, told_.round, told_.warning);
  const bool may_change = arrival ? arrival->standby : arrival.error().code == ErrorCode::kUnavailable;
  if (may_change && !stop_wanted() && BootClock::now() < look_until_) {
    look_at_ = plus(BootClock::now(), look_backoff_.pause(chance()));
    return std::nullopt;
  }
  if (arrival) return lacking(*arrival);
  Error why = arrival.error();
  why.message = "round " + told_.round.value +
                " has succeeded, but its result could not be verified in this database: " + why.message;
  return PendingFailed{std::move(why)};
}

// This is not the database in which the round succeeded, or it is an older state of it.
std::optional<Happening> Session::Impl::lacking(const Arrival& arrival) {
  if (left_before_look_ || stop_wanted()) return Stopped{stop_wanted() ? stop_->signal() : 0, left_told_};
  looked_after_ = told_.round;
  behind_ = arrival.standby;
  queue_.emplace_back(Notice{"round " + told_.round.value + " has succeeded, but its step " + arrival.missing +
                             " is not applied in this database" +
                             (behind_ ? ", a standby that may be lagging; waiting for it"
                                      : " (was a backup restored?); joining a new round")});
  join_again();
  return std::nullopt;
}

// The success of a prefix does not end the session: the remaining steps decide the result.
std::optional<Happening> Session::Impl::succeeded(Ending ending, const View& view, const RoundId& round,
                                                  std::string warning) {
  if (!prefix_) return finish(ending, view, round, std::move(warning));
  if (phase_ == Phase::kLeft || (phase_ == Phase::kLook && left_before_look_)) {
    return Stopped{stop_wanted() ? stop_->signal() : 0, left_told_};
  }
  queue_.emplace_back(Notice{"the migrations up to " + prefix_->steps().rbegin()->id() +
                             " are applied; the later ones are still pending"});
  change_prefix(std::nullopt);
  return std::nullopt;
}

void Session::Impl::change_prefix(std::optional<v1::Plan> prefix) {
  constexpr Duration kRejoinWithin{10'000};
  // A prefix that is offered after the deadline gets no time, or offers could prolong the session without end.
  if (!prefix || BootClock::now() < deadline_) may_rejoin_until_ = plus(BootClock::now(), kRejoinWithin);
  prefix_ = std::move(prefix);
  join_again();
}

void Session::Impl::join_again() {
  {
    const std::lock_guard lock(mutex_);
    member_ = false;
    self_.round = RoundId();
    self_.settling = false;
  }
  may_have_left_ = false;
  phase_ = Phase::kRead;
  cause_ = ReadCause::kAgain;
  // A daemon that ends every round at once must not be joined in a tight loop.
  const BootTime now = BootClock::now();
  constexpr Duration kCalm{5'000};
  if (now - joined_at_ >= kCalm) rejoin_backoff_.reset();
  join_at_ = plus(now, now - joined_at_ >= kCalm ? Duration{0} : rejoin_backoff_.pause(chance()));
}

BootTime Session::Impl::due() const {
  switch (phase_) {
    case Phase::kRead:
      return std::min(join_at_, join_deadline());
    case Phase::kJoin:
      return join_flight_ ? BootTime::max() : join_at_;
    case Phase::kLook:
      return look_at_;
    case Phase::kMember:
    case Phase::kLeft: {
      const std::lock_guard lock(mutex_);
      if (self_.running != Token{}) return lease_until_ > BootClock::now() ? lease_until_ : BootTime::max();
      const bool rereads = phase_ == Phase::kMember && is_gathering(view_.get(), self_.round);
      return rereads ? std::min(deadline_, reread_at_) : deadline_;
    }
  }
  return deadline_;
}

v1::RequestId Session::Impl::next_request() {
  v1::RequestId request;
  request.set_incarnation(options_.incarnation.value);
  request.set_sequence(++sequence_);
  return request;
}

bool Session::Impl::say_goodbye(const std::string& reason) {
  v1::LeaveRequest request;
  *request.mutable_request() = next_request();
  request.set_target(options_.target.value);
  request.set_reason(reason);
  auto left = client_->leave(request, Bound{plus(BootClock::now(), options_.leave_bound), nullptr});
  const std::lock_guard lock(mutex_);
  // Even an error from the daemon means that it received the request.
  const bool told = left.has_value() || !may_heal(left.error());
  if (told) member_ = false;
  return told;
}

// True if a daemon may have counted the join although its reply has not arrived.
bool Session::Impl::cancel_join() {
  const auto flight = std::exchange(join_flight_, nullptr);
  flight->cancel();
  while (!flight->done()) waker_->wait(BootTime::max());
  return link().ever_answered() || flight->line().channel->GetState(false) == GRPC_CHANNEL_READY;
}

// One attempt to leave is enough, so close() makes no other.
void Session::Impl::end_membership() {
  const std::lock_guard lock(mutex_);
  member_ = false;
}

Happening Session::Impl::stop_waiting(int signal) {
  // An outcome that is known already is the better answer.
  if (const View present = view(); present != nullptr && (phase_ == Phase::kMember || phase_ == Phase::kLeft)) {
    Self self;
    {
      const std::lock_guard lock(mutex_);
      self = self_;
    }
    const Move move = next_move(*present, self);
    if (const auto* done = std::get_if<moves::Finish>(&move)) {
      if (auto known = follow(present, *done)) return *std::move(known);
    }
  }
  if (phase_ == Phase::kLook) {
    look_at_ = {};
    if (auto seen = look()) return *std::move(seen);  // once, since a stop is wanted
  }
  const bool asked = join_flight_ != nullptr || phase_ == Phase::kMember || (phase_ == Phase::kJoin && sequence_ > 0);
  const bool may_be_counted = join_flight_ ? cancel_join() : link().ever_answered();
  // If no daemon was ever reached, there is nothing to leave.
  bool told = phase_ == Phase::kLeft ? left_told_ : left_told_ || !asked;
  if (asked && may_be_counted) told = say_goodbye("stopped by signal " + std::to_string(signal));
  end_membership();
  return Stopped{signal, told};
}

// `contact`: why it could not join.
Happening Session::Impl::deadline_reached(const View& present, std::optional<Error> contact) {
  DeadlineReached out;
  out.view = present;
  {
    const std::lock_guard lock(mutex_);
    out.round = self_.round;
    if (contact) {
      out.contact = std::move(contact);
    } else if (renew_lost_) {
      out.contact = renew_lost_;
    } else if (watch_lost_) {
      out.contact = watch_lost_;
    }
  }
  if (!ever_joined_) {
    out.waits_for = WaitsFor::kDaemon;
  } else if (phase_ == Phase::kRead || phase_ == Phase::kJoin) {
    out.waits_for = waits_for_joining(present.get(), !out.contact);
  } else {
    out.waits_for = waits_for(present.get(), out.round);
  }
  if (phase_ == Phase::kMember) say_goodbye("timed out");
  end_membership();
  return out;
}

Happening Session::Impl::finish(Ending ending, const View& present, const RoundId& id, std::string warning) {
  Finished out;
  out.ending = ending;
  out.view = present;
  out.warning = std::move(warning);
  const v1::Round* round = present != nullptr && !id.empty() ? find_round(*present, id) : nullptr;
  const std::lock_guard lock(mutex_);
  // If the result is another round's, this process is still a member of its own, which close() leaves.
  member_ = member_ && is_gathering(present.get(), self_.round);
  if (round != nullptr && ending != Ending::kNothingPending) {
    out.round = *round;
    out.outcome = round->outcome();
    // A round that never applied anything has no outcome. Its event says who aborted it and why.
    if (const auto why = dissolved_why_.find(round->id());
        out.outcome.message().empty() && why != dissolved_why_.end()) {
      out.outcome.set_message(why->second);
    }
    out.by_this_process = self_.dealt != Token{} && out.outcome.token() == self_.dealt.value;
    if (ending == Ending::kFailed && round->outcome().revision() != 0) to_acknowledge_ = round->outcome().revision();
  }
  return out;
}

// ---- The public interface ----

Session::Session(std::shared_ptr<Client> client, SessionOptions options, const StopSource* stop)
    : impl_(std::make_unique<Impl>(std::move(client), std::move(options), stop)) {}
Session::~Session() = default;

std::optional<Happening> Session::next(BootTime until) { return impl_->next(until); }
int Session::fd() const { return impl_->fd(); }
Result<v1::ConfirmResponse> Session::confirm(const Claimed& claimed, BootTime until) {
  return impl_->confirm(claimed, until);
}
Result<v1::BeginStepResponse> Session::begin_step(const StepStart& step, BootTime until) {
  return impl_->begin_step(step, until);
}
void Session::progress(v1::StepProgress step) { impl_->progress(std::move(step)); }
Session::MustStop Session::must_stop() const { return impl_->must_stop(); }
Result<v1::ReportResponse> Session::report(const RunResult& result, BootTime until) {
  return impl_->report(result, until);
}
Result<v1::LeaveResponse> Session::leave(std::string reason, bool session_ended, std::optional<v1::Finding> finding) {
  return impl_->leave(std::move(reason), session_ended, std::move(finding));
}
void Session::close() { impl_->close(); }
std::shared_ptr<const v1::Target> Session::view() const { return impl_->view(); }
const IncarnationId& Session::incarnation() const { return impl_->incarnation(); }
BootTime Session::deadline() const { return impl_->deadline(); }
BootTime Session::lease_until() const { return impl_->lease_until(); }

}  // namespace syzygy
