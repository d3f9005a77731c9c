// The oracle's release gate: PROTOCOL.md, "Prefixes" and "Presence and the release gate", one instance at a time.
#include <algorithm>
#include <sstream>

#include "oracle.h"

namespace syzygy::round {

// --- Which steps may run ---------------------------------------------------------------------------------------------

Oracle::Change Oracle::change(const Step& step) { return {step.direction, migration(step)}; }

// "A step is gated unless it is pre-deploy. An opaque plan is gated unless its stage is pre_deploy."
bool Oracle::gated(const Plan& plan, const Step& step) {
  if (plan.opaque) return plan.stage != PlanStage::kPreDeploy;
  return step.stage != Stage::kPreDeploy;
}

bool Oracle::gated(const Plan& plan) {
  return std::ranges::any_of(plan.steps, [&](const Step& step) { return gated(plan, step); });
}

// `length` if that many steps can be a plan: all of them, or a prefix with a gated step of a plan that takes ballots.
std::size_t Oracle::usable(const Plan& plan, std::size_t length) {
  Plan prefix = plan;
  prefix.steps.resize(length);
  return prefix == plan || (borrows(plan) && gated(prefix)) ? length : 0;
}

// "A release is named if a party that counts for the whole plan names it."
std::set<ReleaseName> Oracle::named(const Game& game) const {
  std::set<ReleaseName> names;
  for (const Seat* seat : backers_on_roster(game, game.plan.steps.size() - 1)) names.insert(seat->release);
  names.erase(ReleaseName{});
  return names;
}

ReleaseName Oracle::true_release(const Instance& instance) const {
  return release_then(instance.release, instance.started);
}

// The table of which step breaks which release.
bool Oracle::harms(const Plan& plan, const Step& step, const std::set<ReleaseName>& names,
                   const ReleaseName& release) const {
  if (!gated(plan, step)) return false;
  for (const auto& [pattern, permit] : compatible_) {
    const bool by_prefix = pattern.ends_with('*') && release.value.starts_with(pattern.substr(0, pattern.size() - 1));
    const bool meant = !release.empty() && (by_prefix || pattern == release.value);
    if (meant && (permit.all_steps || permit.steps.contains(change(step)))) return false;
  }
  const bool is_named = names.contains(release);
  if (plan.opaque || !releases_.contains(release)) return !is_named;
  const KnownRelease& known = releases_.at(release);
  const bool up = step.direction == Direction::kUp;
  const bool conflicts = up ? !has(known.contents, migration(step)) : has_applied(known.contents, step.id.value);
  if (known.exact) return conflicts;
  return up ? conflicts && !is_named : conflicts || !is_named;
}

Oracle::Obstacles Oracle::obstacles(const Game& game, std::size_t index) const {
  const Step& step = game.plan.steps[index];
  const bool gathers = game.state == State::kGathering;
  const std::set<ReleaseName> names = gathers ? named(game) : game.tolerates;
  const bool overridden = opened_ && opened_->steps.contains(change(step));
  const bool confirmed = unreported_ && unreported_->steps.contains(change(step));
  Obstacles found;

  bool old_code_reported = false;
  for (const auto& [id, instance] : instances_) {
    if (!harms(game.plan, step, names, true_release(instance))) continue;
    old_code_reported = true;
    if (!overridden || !opened_->instances.contains(id)) found.lasting = true;
  }
  std::optional<Instant> last_ended;
  for (const auto& [release, when] : gone_) {
    if (!harms(game.plan, step, names, release)) continue;
    old_code_reported = true;
    last_ended = std::max(last_ended.value_or(when), when);
  }

  std::set<PartyName> unseen;
  for (const auto& [party, until] : rejected_) unseen.insert(party);
  Duration hold{0};
  for (const Seat* seat : backers_on_roster(game, index)) {
    if (!seat->release.empty() && !reporters_.empty() && !reporters_.contains(seat->party)) unseen.insert(seat->party);
    if (gathers && seat->unattended && !old_code_reported && !confirmed && !overridden) found.lasting = true;
    if (suspended(game, index, *seat)) found.lasting = true;
    hold = std::max(hold, seat->hold);
  }
  for (const PartyName& party : unseen) {
    if (!exempt_.contains(party) && !(overridden && opened_->parties.contains(party))) found.lasting = true;
  }
  found.new_store = unsure_until_ > now_ && !overridden;

  // "In [warn and off], only a pause or a hold closes the gate, and the hold starts at the quorum."
  const Decided decided = gathers ? quorum_since(game, index) : Decided{};
  Instant start = decided.by_vote || !last_ended || mode_ != GateMode::kEnforce ? decided.at : Instant{};
  if (gathers && completed_.contains(change(step))) start = std::max(start, completed_.at(change(step)));
  if (mode_ == GateMode::kEnforce) {
    start = std::max({start, last_ended.value_or(start), rejections_ended_});
  } else {
    found = {};
  }
  if (confirmed) start = std::max(start, unreported_->given);
  const bool lifted = overridden && start <= opened_->given;
  if (hold.count() > 0 && start + hold > now_ && !lifted) found.hold_ends = start + hold;
  // A revert's pause "holds neither a revert nor a round whose quorum is complete without votes".
  const auto never_voted = [&](const Seat* seat) {
    const auto vote = votes_.find(seat->party);
    const auto lacks_it = [&](const auto& list) { return std::ranges::count(list, seat->who) == 0; };
    return seat->vote_until == Instant{} &&
           (vote == votes_.end() || (lacks_it(vote->second.casters) && lacks_it(vote->second.replaced)));
  };
  const auto without_vote = static_cast<std::size_t>(std::ranges::count_if(backers_on_roster(game, 0), never_voted));
  // That of a lost store "also stops a round with a voter that was already elected".
  const bool has_voter = std::ranges::any_of(game.seats, [&](const Seat& seat) { return !never_voted(&seat); });
  const bool is_asked = gathers || (paused_by_loss_ && has_voter);
  const bool needs_votes = is_asked && !reverts(game.plan) && without_vote < game.effective.parties;
  found.lasting = found.lasting || (paused_ && (needs_votes || !(paused_by_revert_ || paused_by_loss_)));
  return found;
}

// How many steps from the start of the plan pass the gate.
std::size_t Oracle::steps_passing(const Game& game, std::size_t from) const {
  std::size_t index = from;
  for (; index < game.plan.steps.size(); ++index) {
    if (!gated(game.plan, game.plan.steps[index])) continue;
    const Obstacles found = obstacles(game, index);
    if (found.lasting || found.hold_ends || found.new_store) break;
  }
  return index;
}

// When the hold of the first step that waits ends, if that step has its quorum and needs no action; otherwise 0.
Instant Oracle::held_until(const Game& game) const {
  if (game.state != State::kGathering) return {};
  const std::size_t index = steps_passing(game);
  if (index >= usable(game.plan, steps_voted(game))) return {};
  const Obstacles found = obstacles(game, index);
  return found.lasting ? Instant{} : found.hold_ends.value_or(Instant{});
}

// "The named releases are frozen at the election", and "the lent ballots that support the whole plan become absent
// members".
void Oracle::seal(Game& game) {
  if (!gated(game.plan)) return;
  game.tolerates = named(game);
  for (const Step& step : game.plan.steps)
    game.let_pass = game.let_pass || (opened_ && opened_->steps.contains(change(step)));
  for (const PartyName& party : counted(game)) {
    if (speaker(game, party) != nullptr) continue;
    Seat seat = votes_.at(party).voter;
    seat.who.value += "/lent";
    seat.absent = true;
    seat.may_apply = false;
    game.seats.push_back(seat);
  }
}

// --- Instances -------------------------------------------------------------------------------------------------------

void Oracle::gone(const std::string& instance) {
  gone_[true_release(instances_.at(instance))] = now_;
  remember_end(instances_.at(instance), opened_ && opened_->instances.erase(instance) > 0);
  instances_.erase(instance);
}

void Oracle::pass_time_at_gate() {
  std::erase_if(exempt_, [&](const auto& entry) { return entry.second <= now_; });
  if (opened_ && opened_->given + std::chrono::hours{24} <= now_) opened_.reset();
  std::vector<std::string> expired;
  std::set<PartyName> fell_silent;
  for (auto& [id, instance] : instances_) {
    if (instance.until > now_) continue;
    if (!instance.silent_since) fell_silent.insert(instance.party);
    if (!instance.silent_since) instance.silent_since = now_;
    const Instant counted_from = std::max(*instance.silent_since, expiry_from_);
    if (expire_after_.count() > 0 && counted_from + expire_after_ <= now_) expired.push_back(id);
  }
  for (const PartyName& party : fell_silent) see_who_is_alone(party);
  for (const std::string& id : expired) gone(id);
  for (const auto& [party, until] : rejected_) {
    if (until <= now_ && !exempt_.contains(party)) rejections_ended_ = now_;
  }
  std::erase_if(rejected_, [&](const auto& entry) { return entry.second <= now_; });
}

Reply Oracle::run(const Attend& attend) {
  for (const Attend::Heard& heard : attend.heard) {
    const auto other = instances_.find(heard.instance);
    if (other == instances_.end() || other->second.silent_since) continue;
    other->second.until = std::max(other->second.until, std::min(heard.at, now_) + rules_.presence_lease);
    renew(other->second);
  }
  if (instances_.contains(attend.replaces) && attend.replaces != attend.instance &&
      instances_[attend.replaces].party == attend.party) {
    gone(attend.replaces);
  }
  bool known = instances_.contains(attend.instance);
  if (known &&
      (instances_[attend.instance].party != attend.party || instances_[attend.instance].release != attend.release)) {
    gone(attend.instance);
    known = false;
  }
  if (attend.ended) {
    if (known) gone(attend.instance);
    if (known) see_who_is_alone(attend.party);
    return say(Verdict::kDone);
  }
  if (!known && instances_.size() >= rules_.presences_max) return no("PRESENCES_LIMIT");
  reporters_.insert(attend.party);
  Instance& instance = instances_[attend.instance];
  if (!known) {
    instance = {attend.party, attend.release, now_, {}, {}, true};
    archived_ = false;
  }
  instance.until = now_ + rules_.presence_lease;
  const bool appears = !known || instance.silent_since;
  instance.silent_since.reset();
  renew(instance);
  if (appears) see_who_is_alone(attend.party);
  // "While a gated round holds the target and has named releases, a new instance that one of its steps breaks is held
  // back."
  const Game* held = holder();
  std::vector<Step> exposed = held != nullptr ? held->plan.steps : std::vector<Step>{};
  if (held != nullptr && held->run && asking_ != Token{} && held->run->token == asking_ && allowed_ < exposed.size()) {
    const std::size_t reached = std::max({allowed_, held->reported_step, held->right ? held->right->from : 0});
    exposed.resize(std::min(exposed.size(), reached + 1));
  }
  if (held != nullptr && held->run && held->run->fenced && !quiet_since_ &&
      (held->state == State::kRecovering || held->state == State::kElected)) {
    exposed.clear();
  }
  instance.held_back = instance.held_back && held != nullptr && mode_ == GateMode::kEnforce &&
                       !held->tolerates.empty() && std::ranges::any_of(exposed, [&](const Step& step) {
                         return harms(held->plan, step, held->tolerates, true_release(instance));
                       });
  Reply reply = instance.held_back ? say(Verdict::kStop, held->id) : say(Verdict::kDone);
  reply.lease_until = instance.until;
  return reply;
}

// The stories reject only parties that have reported, and one that the target has never known.
Reply Oracle::run(const RejectedReport& report) {
  if (reporters_.contains(report.party) && rejected_[report.party] < now_ + rules_.presence_lease) {
    rejected_[report.party] = now_ + rules_.presence_lease * 3 / 2;
  }
  return say(Verdict::kDone);
}

// --- Operators -------------------------------------------------------------------------------------------------------

void Oracle::use_permits(const Step& step) {
  for (std::optional<Permit>* permit : {&opened_, &unreported_}) {
    if (*permit) (*permit)->steps.erase(change(step));
    if (*permit && (*permit)->steps.empty()) permit->reset();
  }
  std::erase_if(compatible_, [](const auto& entry) { return entry.second.steps.empty() && !entry.second.all_steps; });
}

Oracle::Permit Oracle::permit_for_waiting() const {
  Permit permit;
  permit.given = now_;
  for (const Game& game : games_) {
    for (const Step& step : game.plan.steps) {
      if (game.state == State::kGathering && gated(game.plan, step)) permit.steps.insert(change(step));
    }
  }
  return permit;
}

// "An override covers the steps that are waiting when it is given. It names the instances that they break and the
// parties that are blind or rejected."
void Oracle::open_gate() {
  Permit permit = permit_for_waiting();
  for (const Game& game : games_) {
    if (game.state != State::kGathering) continue;
    for (const Step& step : game.plan.steps) {
      for (const auto& [id, instance] : instances_) {
        if (harms(game.plan, step, named(game), true_release(instance))) permit.instances.insert(id);
      }
    }
    for (const Seat* seat : backers_on_roster(game, 0)) {
      if (!reporters_.empty() && !reporters_.contains(seat->party)) permit.parties.insert(seat->party);
    }
  }
  for (const auto& [party, until] : rejected_) permit.parties.insert(party);
  opened_ = permit;
}

// "With the gated steps that are waiting or known to be pending, or with all steps."
void Oracle::declare_compatible(const SetGate& set) {
  const auto earlier = compatible_.extract(set.compatible);
  if (set.compatible_scope == CompatibleScope::kAllSteps) compatible_[set.compatible] = Permit{now_, {}, true};
  if (set.compatible_scope != CompatibleScope::kKnownSteps) return;
  Permit permit = permit_for_waiting();
  for (const auto& [one, stage] : stages_) {
    if (pending(one)) permit.steps.emplace(Direction::kUp, one);
  }
  // "Repeating the first form keeps the applied steps."
  for (const Migration& applied : applied_) {
    if (!earlier.empty() && earlier.mapped().steps.contains({Direction::kUp, applied}))
      permit.steps.emplace(Direction::kUp, applied);
  }
  // "If a release is named exactly and ships an applied step, [it] also covers the applied steps that it lacks."
  if (const auto known = releases_.find(ReleaseName{set.compatible}); known != releases_.end() && known->second.exact) {
    const Contents& contents = known->second.contents;
    const bool ships_applied = std::ranges::any_of(contents.listed, [&](const Migration& one) {
      return is_applied(one.first) && has_applied(contents, one.first);
    });
    for (const Migration& one : applied_) {
      const bool lacked = stages_.at(one) != Stage::kPreDeploy && !has_applied(contents, one.first);
      if (ships_applied && lacked) permit.steps.emplace(Direction::kUp, one);
    }
  }
  if (!permit.steps.empty()) compatible_[set.compatible] = permit;
}

Reply Oracle::run(const SetGate& set) {
  std::vector<std::string> silent;
  bool live = false;
  for (const auto& [id, instance] : instances_) {
    if (set.confirm_gone.empty() || (id != set.confirm_gone && instance.party.value != set.confirm_gone)) continue;
    if (instance.silent_since) silent.push_back(id);
    live = live || !instance.silent_since;
  }
  if (!set.confirm_gone.empty() && silent.empty()) return no(live ? "PRESENCE_LIVE" : "PRESENCE_UNKNOWN");
  if ((set.open || set.confirm_unreported) && permit_for_waiting().steps.empty()) return no("NOTHING_GATED");
  mode_ = set.mode.value_or(mode_);
  paused_ = set.pause.value_or(paused_);
  if (set.pause) paused_by_revert_ = paused_by_loss_ = false;
  if (set.expire_after) {
    expire_after_ = *set.expire_after;
    expiry_from_ = now_;
  }
  if (set.close) opened_.reset();
  if (set.open) open_gate();
  if (set.confirm_unreported) unreported_ = permit_for_waiting();
  for (const std::string& id : silent) gone(id);
  if (!set.forget.empty()) {
    for (const auto& [id, instance] : std::map<std::string, Instance>(instances_)) {
      if (instance.party == set.forget) gone(id);
    }
    reporters_.erase(set.forget);
    ended_in_.erase(set.forget);
    rejected_.erase(set.forget);
    forget_pipeline(set.forget);
    std::erase_if(deferred_, [&](const auto& entry) { return entry.first.first == set.forget; });
  }
  if (!set.exempt.empty() && set.exempt_for.count() > 0) exempt_[set.exempt] = now_ + set.exempt_for;
  if (!set.exempt.empty() && set.exempt_for.count() <= 0) exempt_.erase(set.exempt);
  if (!set.compatible.empty()) declare_compatible(set);
  return say(Verdict::kDone);
}

std::string Oracle::gate_picture() const {
  std::ostringstream out;
  const auto draw = [&](const std::string& name, const Permit& permit) {
    out << '\n' << name << " at " << permit.given.ms << (permit.all_steps ? " all" : "");
    for (const auto& [direction, one] : permit.steps) {
      out << (direction == Direction::kUp ? " +" : " -") << one.first << ':' << one.second;
    }
    for (const std::string& instance : permit.instances) out << " instance " << instance;
    for (const PartyName& party : permit.parties) out << " party " << party.value;
  };
  out << "\ngate " << static_cast<int>(mode_) << (paused_ ? " paused" : "") << " expiry " << expire_after_.count()
      << " rejections ended " << rejections_ended_.ms << (archived_ ? " archived" : "");
  for (const auto& [party, until] : rejected_) out << " rejected " << party.value << '@' << until.ms;
  if (opened_) draw("opened", *opened_);
  if (unreported_) draw("unreported", *unreported_);
  for (const auto& [pattern, permit] : compatible_) draw("compatible " + pattern, permit);
  out << "\ninstances";
  for (const auto& [id, one] : instances_) {
    out << ' ' << id << '/' << one.party.value << '/' << one.release.value << '@' << one.until.ms
        << (one.held_back ? " held back" : "") << (one.silent_since ? " silent" : "");
  }
  for (const auto& [party, until] : exempt_) out << " exempt " << party.value << '@' << until.ms;
  for (const auto& [release, when] : gone_) out << " gone " << release.value << '@' << when.ms;
  return out.str();
}

}  // namespace syzygy::round
