#include "oracle.h"

#include <algorithm>
#include <sstream>
#include <type_traits>

#include "base/sha256.h"
#include "commands.h"

namespace syzygy::round {
namespace {

constexpr std::uint64_t kImplausible = std::uint64_t{1} << 62;

const IncarnationId* who_asks(const Command& command) {
  return std::visit(
      [](const auto& c) -> const IncarnationId* {
        if constexpr (requires { c.request; }) {
          return &c.request.incarnation;
        } else {
          return nullptr;
        }
      },
      command);
}

std::uint64_t number_of(const Command& command) {
  return std::visit(
      [](const auto& c) -> std::uint64_t {
        if constexpr (requires { c.request; }) {
          return c.request.sequence;
        } else {
          return 0;
        }
      },
      command);
}

}  // namespace

// --- Words -----------------------------------------------------------------------------------------------------------

Reply Oracle::say(Verdict verdict, const std::optional<RoundId>& round) {
  Reply reply;
  reply.verdict = verdict;
  reply.round = round;
  return reply;
}

Reply Oracle::no(const char* reason) {
  Reply reply = say(Verdict::kRefused);
  reply.error = Error{ErrorCode::kInternal, reason, "", {}, std::nullopt};
  return reply;
}

std::string Oracle::plain(const Quorum& quorum) {
  std::string text = std::to_string(quorum.parties);
  for (const PartyName& party : quorum.roster) text += "," + party.value;
  return text;
}

bool Oracle::over(const Game& game) {
  return game.state == State::kSucceeded || game.state == State::kFailed || game.state == State::kExpired ||
         game.state == State::kDissolved || game.state == State::kSuperseded;
}

bool Oracle::holds(const Game& game) { return !over(game) && game.state != State::kGathering; }

bool Oracle::able(const Seat& seat) const { return waits(seat) && seat.may_apply && seat.declined_until <= now_; }

Oracle::Game* Oracle::find(const RoundId& id) {
  for (Game& game : games_) {
    if (game.id == id && !game.retired) return &game;
  }
  return nullptr;
}

Oracle::Game* Oracle::holder() {
  for (Game& game : games_) {
    if (holds(game)) return &game;
  }
  return nullptr;
}

// "A pin wins over both. Each excuse lowers the effective N by one, never below 1; a roster implies N."
Quorum Oracle::effective(const Quorum& asked) const {
  Quorum quorum = pin_ ? *pin_ : asked;
  if (!quorum.roster.empty()) {
    std::set<PartyName> left;
    for (const PartyName& party : quorum.roster) {
      if (!excused_.contains(party)) left.insert(party);
    }
    return Quorum{static_cast<std::uint32_t>(left.size()), left};
  }
  // "An excuse is not subtracted twice."
  std::uint32_t voters = 0;
  std::uint32_t without_excused = quorum.parties;
  for (const auto& [party, vote] : votes_) {
    if (!excused_.contains(party)) voters += 1;
    if (excused_.contains(party) && vote.asked.parties <= quorum.parties && without_excused > 0) without_excused -= 1;
  }
  for (const auto& [party, last] : callers_) {
    if (votes_.contains(party)) continue;
    if (!excused_.contains(party)) voters += 1;
    if (excused_.contains(party) && last > 0 && last <= quorum.parties && without_excused > 0) without_excused -= 1;
  }
  for (std::size_t i = 0; i < excused_.size() && quorum.parties > 1; ++i) quorum.parties -= 1;
  quorum.parties = std::max(quorum.parties, std::min(voters, without_excused));
  return quorum;
}

std::set<PartyName> Oracle::counted(const Game& game) const {
  std::set<PartyName> parties;
  for (const Seat* seat : backers_on_roster(game, game.plan.steps.size() - 1)) parties.insert(seat->party);
  return parties;
}

bool Oracle::complete(const Game& game) const { return steps_voted(game) == game.plan.steps.size(); }

// "Two gathering rounds are diverged while each lacks its quorum and each counts a party that the other lacks."
std::set<RoundId> Oracle::at_odds(const Game& game) const {
  std::set<RoundId> odds;
  if (game.state != State::kGathering || complete(game)) return odds;
  const std::set<PartyName> mine = counted(game);
  for (const Game& other : games_) {
    if (other.retired || other.id == game.id || other.state != State::kGathering || complete(other)) continue;
    const std::set<PartyName> theirs = counted(other);
    if (!std::ranges::includes(mine, theirs) && !std::ranges::includes(theirs, mine)) odds.insert(other.id);
  }
  return odds;
}

void Oracle::hear(Revision newest, const std::map<RoundId, Revision>& outcomes, const std::string& epoch) {
  revision_ = newest;
  epoch_ = epoch;
  for (Game& game : games_) {
    const auto told = outcomes.find(game.id);
    if (told != outcomes.end()) game.outcome_revision = told->second;
  }
}

// --- How rounds end --------------------------------------------------------------------------------------------------

void Oracle::finish(Game& game, State state) {
  ended_.push_back(game.id);
  game.state = state;
  game.right.reset();
  game.resolving.reset();
  game.lingers_until = now_ + rules_.linger;
}

void Oracle::tell(Game& game, State state, Token token, bool in_target, std::size_t steps_done) {
  game.outcome_token = token;
  game.outcome_in_target = in_target;
  game.steps_done = steps_done;
  game.outcome_revision = Revision{~std::uint64_t{0}};  // not heard yet
  if (state == State::kIndeterminate) {
    game.state = state;
    game.right.reset();
    return;
  }
  finish(game, state);
  see_outcome(game, state == State::kSucceeded ? game.plan.steps.size() : steps_done);
  if (state != State::kSucceeded) return;
  if (game.plan.opaque) opaque_done_[game.plan.stage] = game.plan;
  supersede_sharing(game.plan.steps);
}

// "A stopped round is SUPERSEDED: the steps before that one are applied, and the others stay pending."
void Oracle::stop(Game& game, std::size_t steps_done) {
  finish(game, State::kSuperseded);
  game.left_from = steps_done;
  see_outcome(game, steps_done);
  std::vector<Step> applied = game.plan.steps;
  applied.resize(steps_done);
  supersede_sharing(applied);
}

void Oracle::supersede_sharing(const std::vector<Step>& applied) {
  for (Game& other : games_) {
    if (other.state != State::kGathering) continue;
    bool shares = false;
    for (const Step& mine : applied) {
      for (const Step& theirs : other.plan.steps) shares = shares || mine == theirs;
    }
    if (shares) finish(other, State::kSuperseded);
  }
}

void Oracle::lose_applier(Game& game) {
  game.state = State::kRecovering;
  game.right.reset();
}

void Oracle::see_token(Token token) { token_ = std::max(token_, token); }

void Oracle::requorum() {
  for (Game& game : games_) {
    if (game.state == State::kGathering && effective(game.asked) != game.effective) finish(game, State::kSuperseded);
  }
}

// --- A store that went back in time -------------------------------------------------------------------------------

// "Found by what daemons and clients last saw, and by the target's own row."
void Oracle::look_back(const Command& command) {
  const std::optional<Memory>* memory = nullptr;
  std::optional<Memory> reminded;
  const Snapshot* looked = nullptr;
  const Join* join = std::get_if<Join>(&command);
  if (join != nullptr) {
    memory = &join->memory;
    const bool elsewhere = binding_ && join->binding && *join->binding != *binding_;
    if (join->snapshot && !elsewhere) looked = &*join->snapshot;
  }
  if (const auto* renew = std::get_if<Renew>(&command)) memory = &renew->memory;
  if (const auto* report = std::get_if<Report>(&command)) memory = &report->memory;
  if (const auto* remind = std::get_if<Remind>(&command)) {
    reminded = remind->memory;
    memory = &reminded;
  }
  const bool remembers = memory != nullptr && memory->has_value();
  if (!quiet_since_) {
    bool lost = false;
    if (remembers && (*memory)->token.value < kImplausible) {
      const Memory& seen = **memory;
      if (seen.epoch == epoch_) {
        lost = seen.revision > revision_;
      } else {
        // "It is skipped for a target on which nothing was ever claimed."
        const bool claimed = seen.token.value != 0 || seen.round.has_value();
        const bool known_empty = looked != nullptr ? looked->token.value == 0 : join == nullptr;
        lost = seen.token > token_ || (!lives_.contains(seen.epoch) && (claimed || !known_empty));
      }
    }
    // "Where a record that has only begun meets a target at rest, nobody waits, and the token leaps at once."
    const bool rests =
        looked != nullptr && games_.empty() && looked->last_outcome && looked->last_outcome->token == looked->token;
    if (looked != nullptr && !rests && looked->token > token_ && looked->token.value < kImplausible) {
      // A break-glass run claims the row's token + 2^20, or a little less than what was granted.
      const std::uint64_t beyond = (looked->token.value - token_.value) & ((1U << 20) - 1);
      lost = lost || (beyond != 0 && beyond <= (1U << 20) - (1U << 16));
    }
    if (!lost && rests && looked->token > token_ && looked->token.value < kImplausible) {
      const std::uint64_t beyond = (looked->token.value - token_.value) & ((1U << 20) - 1);
      if (beyond != 0 && beyond <= (1U << 20) - (1U << 16)) pause_for_loss();
      see_token(Token{looked->token.value + 1'024});
      if (join != nullptr && !join->release.empty()) unsure_until_ = now_ + rules_.presence_lease;
    }
    // "... or whose earlier record a daemon remembers."
    const bool is_of_another_life = reminded && reminded->epoch != epoch_ && !lives_.contains(reminded->epoch);
    if (!lost && is_of_another_life) pause_for_loss();
    if (lost) {
      const bool more_of_this_life = std::holds_alternative<Remind>(command) && (*memory)->epoch == epoch_;
      begin_again();
      // "A daemon that saw more of this life knows another round, or none, to hold the target: it had ended."
      Game* held = holder();
      const bool fenced = held != nullptr && held->state != State::kIndeterminate && binding_ && !held->plan.opaque &&
                          (!held->run || held->run->fenced || held->run->ended);
      const bool named = held != nullptr && remembers && (*memory)->round && (*memory)->round->id == held->id;
      if (more_of_this_life && fenced && !named) {
        given_up_.insert(held->id);
        held->retired = true;
        held->state = State::kDissolved;
      }
    }
  }
  if (remembers && !(*memory)->epoch.empty() && quiet_since_) lives_.insert((*memory)->epoch);
  if (!quiet_since_) return;
  const auto plausible = [](Token token) { return token.value < kImplausible; };
  if (remembers) {
    const Memory& seen = **memory;
    if (plausible(seen.token)) see_token(seen.token);
    if (seen.round && plausible(seen.round->token)) {
      see_token(seen.round->token);
      bring_back(*seen.round);
    }
  }
  if (looked == nullptr) return;
  if (plausible(looked->token)) see_token(looked->token);
  if (!looked->last_outcome || holder() != nullptr) return;
  Game* game = find(looked->last_outcome->round);
  if (game == nullptr || game->state != State::kGathering) return;
  game->run = Lost{{}, looked->last_outcome->token, true, true};
  lose_applier(*game);
}

void Oracle::see_row(Token row, Token known) {
  const std::uint64_t beyond = row > known ? (row.value - known.value) & ((1U << 20) - 1) : 0;
  if (!quiet_since_ && beyond != 0 && beyond <= (1U << 20) - (1U << 16)) begin_again();
}

// "The same commit pauses the target, unless it is paused."
void Oracle::pause_for_loss() {
  if (!paused_) paused_ = paused_by_loss_ = true;
}

void Oracle::begin_again() {
  pause_for_loss();
  quiet_since_ = now_;
  for (Game& game : games_) {  // "votes of an old copy are over"
    for (Seat& seat : game.seats) {
      if (game.state == State::kGathering && seat.absent) unvote(seat);
    }
  }
  annul_all();
  opened_.reset();
  if (!epoch_.empty()) lives_.insert(epoch_);
  Game* held = holder();
  if (held == nullptr || held->state == State::kIndeterminate) return;
  suppose_a_run(*held);
  if (held->right) lose_applier(*held);
}

// Not known whether it ran, or once more; if it did, in a database that is known, the fence guards it.
void Oracle::suppose_a_run(Game& game) {
  if (game.run && !game.run->ended) return;
  Lost run = game.run ? *game.run : Lost{{}, token_, false, false};
  if (game.right) run = Lost{game.right->who, game.right->token, false, false};
  run.fenced = binding_.has_value() && !game.plan.opaque;
  run.ended = false;
  game.run = run;
}

void Oracle::bring_back(const RememberedRound& seen) {
  if (seen.id.empty()) return;
  Game* game = find(seen.id);
  if (seen.state == State::kSucceeded || seen.state == State::kFailed) {  // invariant 7
    if (game != nullptr && !over(*game)) tell(*game, seen.state, seen.token, false);
    return;
  }
  if (seen.state != State::kElected && seen.state != State::kApplying && seen.state != State::kRecovering &&
      seen.state != State::kIndeterminate) {
    return;
  }
  Game* held = holder();
  if (held != nullptr && held != game) {
    if (held->run && held->run->token >= seen.token) return;
    if (!held->run && seen.token.value == 0) return;
    given_up_.insert(held->id);
    held->retired = true;  // it had ended before the newer one was elected
    held->state = State::kDissolved;
  }
  if (game == nullptr) {
    if (!check_plan(seen.plan) || given_up_.contains(seen.id)) return;
    Game again;
    again.id = seen.id;
    again.generation = games_.size() + 1;
    again.plan = seen.plan;
    again.effective = seen.quorum;
    games_.push_back(again);
    game = &games_.back();
  }
  if (over(*game) || game->state == State::kIndeterminate) return;
  if (!game->run || game->run->token < seen.token) {
    game->run = Lost{seen.applier, seen.token, seen.fenced && !game->plan.opaque, false};
  } else if (game->run->token == seen.token) {
    game->run = Lost{seen.applier, seen.token, (seen.fenced || game->run->fenced) && !game->plan.opaque, false};
  }
  if (game->state == State::kGathering) lose_applier(*game);
}

// --- Time ------------------------------------------------------------------------------------------------------------

void Oracle::pass_time() {
  std::erase_if(excused_, [&](const auto& entry) { return entry.second <= now_; });
  std::erase_if(votes_,
                [&](const auto& entry) { return entry.second.voter.vote_until + std::chrono::days{30} <= now_; });
  requorum();
  pass_time_at_gate();
  for (Game& game : games_) {
    if (over(game)) continue;
    for (Seat& seat : game.seats) {
      if (seat.standing != Standing::kLive) continue;
      const bool gave_up = game.state == State::kGathering && seat.deadline <= now_;
      const bool alone = seat.absent || gave_up || seat.until <= now_;
      seat.absent = alone && seat.vote_until > now_;  // "its vote stands, with its process or without"
      if (alone && !seat.absent) seat.standing = Standing::kLapsed;
    }
    if (game.right) {
      Instant end = game.right->until;
      if (game.right->claimed && !game.right->fenced) end = end + rules_.lock_delay_unfenced;
      if (end <= now_ && game.right->unsure) suppose_a_run(game);
      if (end <= now_) lose_applier(game);
    }
    if (game.severed_until && *game.severed_until <= now_ && game.state != State::kIndeterminate) {
      tell(game, State::kIndeterminate, game.run ? game.run->token : Token{}, false);
    }
    if (game.state == State::kGathering) {
      bool anybody = false;
      for (const Seat& seat : game.seats) anybody = anybody || seat.standing == Standing::kLive;
      if (!anybody) finish(game, State::kExpired);
    }
  }
  const Duration longest = std::max(rules_.lease_max, rules_.lease_unfenced) + rules_.lock_delay_unfenced;
  if (quiet_since_ && *quiet_since_ + longest <= now_) {
    quiet_since_.reset();
    if (token_.value > 0) token_.value += 1'024;  // above what nobody brought, because nobody claimed it
    Game* held = holder();
    if (held != nullptr && held->state == State::kRecovering && held->run && !held->run->fenced && !held->run->ended) {
      tell(*held, State::kIndeterminate, held->run->token, false);
    }
  }
  std::vector<Seat> awake;
  for (const Seat& guest : guests_) {
    if (guest.until > now_) awake.push_back(guest);
  }
  guests_ = awake;
  std::size_t lingering = 0;
  for (Game& game : games_) {
    if (!over(game) || game.retired) continue;
    game.retired = game.lingers_until <= now_;
    if (!game.retired) ++lingering;
  }
  for (; lingering > rules_.lingering_max; --lingering) {  // those that ended first, but none that ended just now
    Game* oldest = nullptr;
    for (Game& game : games_) {
      if (!over(game) || game.retired || game.lingers_until == now_ + rules_.linger) continue;
      if (oldest == nullptr || game.lingers_until < oldest->lingers_until) oldest = &game;
    }
    if (oldest == nullptr) break;
    oldest->retired = true;
  }
}

void Oracle::give_grace(const Grace& grace) {
  if (boot_ == grace.boot) return;
  boot_ = grace.boot;
  expiry_from_ = now_ + rules_.presence_lease;
  const auto extend = [&](auto& lease) {
    const Instant full = now_ + lease.term;
    if (lease.graced || lease.until >= full) return;
    lease.until = full;
    lease.graced = true;
  };
  for (Game& game : games_) {
    if (over(game)) continue;
    for (Seat& seat : game.seats) {
      if (waits(seat)) extend(seat);
    }
    if (game.right) extend(*game.right);
  }
  for (Seat& guest : guests_) extend(guest);
  if (Game* held = holder()) {
    if (held->right) held->right->unsure = true;
    if (held->state == State::kRecovering) suppose_a_run(*held);
  }
}

// --- Electing --------------------------------------------------------------------------------------------------------

void Oracle::give(Game& game, const Seat& seat, bool to_settle) {
  if (game.state == State::kGathering) seal(game);
  token_ = token_.next();
  Right right;
  right.who = seat.who;
  right.token = token_;
  right.to_settle = to_settle;
  right.term = seat.term;
  right.until = seat.until;
  right.graced = seat.graced;
  game.state = State::kElected;
  game.right = right;
}

void Oracle::elect() {
  if (quiet()) return;
  if (Game* held = holder()) {
    if (held->state == State::kRecovering) go_on(*held);
    if (holder() != nullptr) return;
  }
  std::map<RoundId, std::size_t> prefixes;
  for (Game& game : games_) {
    if (game.state != State::kGathering) continue;
    const std::size_t ready = usable(game.plan, std::min(steps_voted(game), steps_passing(game)));
    if (ready == 0) continue;
    const Seat* chosen = nullptr;
    for (const Seat& seat : game.seats) {
      if (!able(seat) || !may_be_elected(game, seat.party)) continue;
      bool newest = true;  // of its party
      for (const Seat& other : game.seats) {
        if (other.party == seat.party && waits(other) && other.arrival > seat.arrival) {
          newest = false;
        }
      }
      if (!newest) continue;
      const bool favoured = chosen != nullptr && game.completed_by == chosen->who;
      if (game.completed_by == seat.who || (!favoured && (chosen == nullptr || seat.arrival > chosen->arrival))) {
        chosen = &seat;
      }
    }
    if (chosen == nullptr) continue;
    if (ready == game.plan.steps.size()) return give(game, Seat(*chosen), false);
    // "Every waiting process accepts prefixes, and every absent member's party has a current ballot."
    bool all_follow = true;
    for (const Seat& seat : game.seats) {
      if (seat.standing != Standing::kLive) continue;
      const bool has_ballot = votes_.contains(seat.party) && votes_[seat.party].voter.vote_until > now_;
      all_follow = all_follow && (seat.absent ? has_ballot : seat.accepts_prefix);
    }
    if (all_follow) prefixes[game.id] = ready;
  }
  for (Game& game : games_) {
    if (game.state != State::kGathering || !prefixes.contains(game.id)) continue;
    game.prefix = prefixes[game.id];
    finish(game, State::kSuperseded);
  }
}

void Oracle::go_on(Game& game) {
  const Seat* heir = nullptr;
  const auto better = [&](const Seat& a, const Seat& b) {
    const bool a_lost = game.run && game.run->who == a.who;
    const bool b_lost = game.run && game.run->who == b.who;
    if (a_lost != b_lost) return b_lost;
    if (a.has_from != b.has_from) return a.has_from < b.has_from;
    return a.arrival > b.arrival;
  };
  bool anybody = false;
  for (const Seat& seat : game.seats) {
    anybody = anybody || (waits(seat) && seat.may_apply);
    if (!able(seat) || (game.left_from && seat.has_from > *game.left_from)) continue;
    if (heir == nullptr || better(seat, *heir)) heir = &seat;
  }
  const bool severed = game.severed_until.has_value();
  if (heir != nullptr && !severed) return give(game, Seat(*heir), false);
  if (!game.run) return tell(game, State::kFailed, Token{}, false);
  if (severed && game.run->ended) return tell(game, State::kFailed, game.run->token, false);
  if (heir == nullptr) {
    const auto look_at = [&](const Seat& seat) {
      if (able(seat) && (heir == nullptr || seat.arrival > heir->arrival)) heir = &seat;
    };
    for (const Seat& guest : guests_) look_at(guest);
    for (const Game& other : games_) {
      if (other.state != State::kGathering) continue;
      for (const Seat& seat : other.seats) look_at(seat);
    }
    if (heir == nullptr) {
      for (const Seat& seat : game.seats) look_at(seat);
    }
  }
  if (heir != nullptr) return give(game, Seat(*heir), true);
  if (game.run->ended && !anybody) return tell(game, State::kFailed, game.run->token, false);
  if (!game.run->fenced && !game.run->ended && !severed) {
    return tell(game, State::kIndeterminate, game.run->token, false);
  }
}

// --- One step --------------------------------------------------------------------------------------------------------

std::vector<Reply> Oracle::step(std::span<const Command> commands, Instant now) {
  now_ = std::max(now_, now);
  std::vector<Reply> replies(commands.size());
  given_up_.clear();
  ended_.clear();
  for (const Command& command : commands) look_back(command);
  for (const Command& command : commands) {
    if (const Grace* grace = std::get_if<Grace>(&command)) give_grace(*grace);
  }
  pass_time();
  const std::set<Change> lacked = lacking_votes();
  for (const bool reports : {true, false}) {
    for (std::size_t i = 0; i < commands.size(); ++i) {
      if (std::holds_alternative<Report>(commands[i]) == reports) replies[i] = execute(commands[i]);
    }
  }
  pass_time();
  restore_names();
  note_quorums(lacked);
  elect();
  gather_for_votes();
  note_quorums(lacked);
  return replies;
}

Reply Oracle::execute(const Command& command) {
  const auto attempt = [&] { return std::visit([&](const auto& c) { return run(c); }, command); };
  const IncarnationId* who = who_asks(command);
  if (who == nullptr) return attempt();
  std::erase_if(remembered_, [&](const auto& entry) { return entry.second.until <= now_; });
  const auto before = remembered_.find(*who);
  if (before != remembered_.end()) {
    if (number_of(command) < before->second.sequence) return no("REQUEST_OLD");
    if (number_of(command) == before->second.sequence) {
      if (describe(command) != before->second.body) return no("REQUEST_REUSED");
      Reply reply = before->second.reply;
      reply.rounds.clear();
      reply.vote_changed = false;
      reply.lease_until.reset();
      for (const Seat& guest : guests_) {
        if (guest.who == *who) reply.lease_until = guest.until;
      }
      for (auto game = games_.rbegin(); game != games_.rend(); ++game) {
        if (over(*game)) continue;
        for (const Seat& seat : game->seats) {
          if (seat.who == *who && waits(seat)) reply.lease_until = seat.until;
        }
      }
      return reply;
    }
  } else if (remembered_.size() >= rules_.requests_max) {
    return no("REQUESTS_LIMIT");
  }
  // What a joiner saw in the target is true whatever becomes of its request; else a refusal changes nothing.
  const Join* join = std::get_if<Join>(&command);
  std::optional<Reply> refusal = join != nullptr ? learn(*join) : std::nullopt;
  if (refusal) return *refusal;
  const Oracle as_it_was = *this;
  Reply reply = attempt();
  if (reply.verdict == Verdict::kRefused) {
    *this = as_it_was;
    if (join != nullptr && reply.error->reason == "STAGE_DIFFERS" && !is_replaced(*join)) see_stages(*join);
    return reply;
  }
  Instant until = now_ + rules_.linger;
  if (join != nullptr) until = until + (join->timeout.count() > 0 ? join->timeout : rules_.wait_default);
  if (const auto known = remembered_.find(*who); known != remembered_.end())
    until = std::max(until, known->second.until);
  remembered_[*who] = Remembered{number_of(command), describe(command), reply, until};
  return reply;
}

// --- Joining ---------------------------------------------------------------------------------------------------------

// "At one place there is one database at a time": a server's name, or the place at the end of the minted id.
bool Oracle::took_its_place(const Join& join) const {
  const Binding& was = *binding_;
  const Binding& is = *join.binding;
  if (is.database != was.database || is.system_id != was.system_id || is.application != was.application) return false;
  const std::size_t a = was.minted_id.find('@');
  const std::size_t b = is.minted_id.find('@');
  const bool one_file =
      a != std::string::npos && b != std::string::npos && was.minted_id.substr(a) == is.minted_id.substr(b);
  const bool file = is.system_id == "sqlite" || is.system_id.empty();
  if (file && !one_file) return false;
  if (!join.snapshot || join.snapshot->token.value > 0) return false;
  if (lost_databases_.contains(is.minted_id)) return false;
  for (const Game& game : games_) {
    if (game.retired || over(game)) continue;
    for (const Seat& seat : game.seats) {
      if (waits(seat) && seat.party != join.party) return false;
    }
  }
  return true;
}

void Oracle::be_in(const Binding& binding) {
  if (binding_ && binding_->minted_id != binding.minted_id) {
    opaque_done_.clear();
    see_history(std::vector<ListedStep>{});
    knows_history_ = false;
    pipelines_.clear();
    deferred_.clear();
    annul_all();
    opened_.reset();
    for (Game& game : games_) {
      for (Seat& seat : game.seats) {
        if (game.state == State::kGathering) unvote(seat);
      }
    }
    for (Game& game : games_) game.retired = game.retired || over(game);
    lost_databases_.insert(binding_->minted_id);
  }
  lost_databases_.erase(binding.minted_id);
  binding_ = binding;
}

std::optional<Reply> Oracle::learn(const Join& join) {
  if (join.snapshot && join.snapshot->token.value >= kImplausible) return no("TOKEN_IMPLAUSIBLE");
  if (join.binding && binding_ && *join.binding != *binding_ && !took_its_place(join)) return no("TARGET_MISMATCH");
  const bool made_anew = join.binding && binding_ && *join.binding != *binding_;
  if (join.binding) be_in(*join.binding);
  // "What ran in a database that is gone can do nothing more, and what it left is gone as well."
  if (Game* held = made_anew ? holder() : nullptr; held != nullptr && !held->plan.opaque) {
    if (held->run) held->run->ended = true;
    if (held->state == State::kIndeterminate) {
      tell(*held, State::kFailed, held->run ? held->run->token : Token{}, false);
      held->heard = {join.party};
      for (const Seat& seat : held->seats) held->heard.insert(seat.party);
    }
  }
  if (!join.snapshot) return std::nullopt;
  see_token(join.snapshot->token);
  Game* held = holder();
  const auto& outcome = join.snapshot->last_outcome;
  if (held != nullptr && held->state == State::kRecovering && outcome && outcome->round == held->id) {
    tell(*held, outcome->state, outcome->token, true);
  }
  see_history(join);
  return std::nullopt;
}

// The same plan, or a proper suffix of it whose earlier steps stand in the history that the joiner read.
std::optional<std::size_t> Oracle::fits(const Game& game, const Join& join) const {
  if (*join.plan == game.plan) return 0;
  Plan rest = game.plan;
  for (std::size_t cut = 1; cut < game.plan.steps.size(); ++cut) {
    rest.steps.erase(rest.steps.begin());
    if (rest != *join.plan) continue;
    if (!join.snapshot) return std::nullopt;
    for (std::size_t i = 0; i < cut; ++i) {
      const Step& earlier = game.plan.steps[i];
      bool stands = false;
      for (const Step& step : join.snapshot->recent) {
        stands =
            stands || (step.id == earlier.id && step.direction == earlier.direction && step.content == earlier.content);
      }
      if (!stands) return std::nullopt;
    }
    return cut;
  }
  return std::nullopt;
}

std::optional<Reply> Oracle::disagree(const Game& game, const Join& join) const {
  if (pin_) return std::nullopt;
  if (!join.quorum) return no("QUORUM_MISSING");
  if (game.asked.parties != 0 && *join.quorum != game.asked) return no("QUORUM_MISMATCH");
  return std::nullopt;
}

// "The exception is a vote that disagrees with a round that takes ballots, and that is past its election or whose
// live members all vote."
bool Oracle::votes_apart(const Game& game, const Join& join) const {
  for (const Seat& seat : game.seats) {
    if (game.state != State::kGathering) break;
    const bool cast_it = votes_.contains(seat.party) && std::ranges::count(votes_.at(seat.party).casters, seat.who) > 0;
    if (seat.standing == Standing::kLive && seat.vote_until == Instant{} && !cast_it) return false;
  }
  return join.vote_for.count() > 0 && join.quorum && borrows(game.plan) && disagree(game, join);
}

Oracle::Seat Oracle::new_seat(const Join& join, std::size_t has_from, std::uint64_t arrival) const {
  Seat seat;
  seat.party = join.party;
  seat.who = join.request.incarnation;
  seat.may_apply = join.may_apply;
  seat.has_from = has_from;
  seat.arrival = arrival;
  seat.term = join.lease.count() > 0 ? join.lease : rules_.lease;
  if (seat.term > rules_.lease_max) seat.term = rules_.lease_max;
  seat.until = now_ + seat.term;
  seat.deadline = now_ + (join.timeout.count() > 0 ? join.timeout : rules_.wait_default);
  seat.release = join.release;
  seat.came = now_;
  seat.hold = join.hold;
  seat.unattended = join.unattended;
  seat.accepts_prefix = join.accepts_prefix;
  if (join.vote_for.count() > 0) seat.vote_until = vote_ends(join);
  return seat;
}

Reply Oracle::sit_down(Game& game, const Join& join, std::size_t has_from) {
  // "An incarnation gathers in one round at a time."
  for (Game& other : games_) {
    if (other.state != State::kGathering || other.id == game.id) continue;
    for (Seat& seat : other.seats) {
      if (seat.who == join.request.incarnation && seat.standing == Standing::kLive) seat.standing = Standing::kLeft;
    }
  }
  Reply reply = say(Verdict::kWait, game.id);
  for (Seat& seat : game.seats) {
    if (seat.who != join.request.incarnation || seat.standing == Standing::kLeft) continue;
    seat.until = now_ + seat.term;
    seat.graced = false;
    if ((seat.standing == Standing::kLapsed && seat.deadline <= now_) || seat.absent) {
      seat.deadline = now_ + (join.timeout.count() > 0 ? join.timeout : rules_.wait_default);
    }
    seat.standing = Standing::kLive;
    seat.absent = false;
    if (join.vote_for.count() > 0) {
      seat.vote_until = vote_ends(join);
      if (seat.votes_since == Instant{}) seat.votes_since = now_;
    }
    reply.lease_until = seat.until;
    return reply;
  }
  // "A joiner may take the place of a member that has left."
  const auto has_left = [&](const Seat& seat) {
    return seat.standing == Standing::kLeft && (!game.right || game.right->who != seat.who);
  };
  const bool has_room = game.seats.size() < rules_.members_max || std::erase_if(game.seats, has_left) > 0;
  std::set<PartyName> parties{join.party};
  for (const Seat& seat : game.seats) {
    if (seat.standing == Standing::kLive) parties.insert(seat.party);
  }
  if (parties.size() > rules_.parties_max || !has_room) return no("PARTIES_LIMIT");
  const bool was_complete = complete(game);
  std::erase_if(game.seats, [&](const Seat& seat) { return seat.who == join.request.incarnation; });
  game.seats.push_back(new_seat(join, has_from, ++arrivals_));
  if (join.vote_for.count() > 0) {
    const Instant since = vote_anew(game, game.seats.back());
    game.seats.back().votes_since = since;
  }
  if (game.state == State::kGathering && !was_complete && complete(game)) game.completed_by = join.request.incarnation;
  reply.lease_until = game.seats.back().until;
  return reply;
}

Reply Oracle::visit(const Join& join) {
  if (runs_early(join)) return no("STAGE_DIFFERS");
  std::erase_if(guests_, [&](const Seat& guest) { return guest.who == join.request.incarnation; });
  const Game* held = holder();
  if (held != nullptr && held->state == State::kRecovering && held->run && join.may_apply && join.snapshot &&
      guests_.size() < rules_.parties_max) {
    guests_.push_back(new_seat(join, held->plan.steps.size(), ++arrivals_));
    Reply reply = say(Verdict::kSettle, held->id);
    reply.lease_until = guests_.back().until;
    return reply;
  }
  Reply reply = say(Verdict::kNothingPending);
  if (held != nullptr && held->state == State::kIndeterminate) reply.round = held->id;
  return reply;
}

// Whoever has looked after the success that he remembers knows of this one, too, unless it is newer.
bool Oracle::no_news(const Game& game, const Join& join) {
  if (!join.memory || !join.memory->round || join.memory->round->state != State::kSucceeded) return true;
  const Game* known = find(join.memory->round->id);
  if (known == nullptr) return true;
  if (known->state != State::kSucceeded && known->state != State::kFailed && known->state != State::kIndeterminate)
    return true;
  return game.outcome_revision <= known->outcome_revision;
}

bool Oracle::read_before(const Snapshot& snapshot, const Game& game) {
  if (!game.outcome_in_target) return snapshot.token < game.outcome_token;
  return !snapshot.last_outcome || snapshot.last_outcome->token < game.outcome_token;
}

// "A replaced vote stays replaced."
bool Oracle::is_replaced(const Join& join) const {
  return join.vote_for.count() > 0 && votes_.contains(join.party) &&
         std::ranges::count(votes_.at(join.party).replaced, join.request.incarnation) > 0;
}

// "The parties that have joined or voted." In a round that a resynchronisation restored, an approval can precede the
// first join.
void Oracle::see_callers(const Join& join, bool waits) {
  const auto see = [&](const PartyName& party, const Quorum& quorum) {
    if (callers_.size() >= rules_.parties_max && !callers_.contains(party)) return;
    const std::uint32_t asked = (pin_ ? *pin_ : quorum).parties;
    callers_[party] = asked > 1 ? asked : callers_[party];
  };
  const bool is_first = callers_.empty();
  if (!waits) see(join.party, join.quorum.value_or(Quorum{}));
  for (const Game& game : games_) {
    if (!is_first || game.retired) continue;
    for (const Seat& seat : game.seats) see(seat.party, game.asked);
  }
  see(join.party, join.quorum.value_or(Quorum{}));
}

Reply Oracle::run(const Join& join) {
  const bool votes = join.vote_for.count() > 0;
  if (is_replaced(join)) return join.plan ? say(Verdict::kDone) : visit(join);
  Reply reply = join.plan ? route(join) : visit(join);
  if (reply.verdict == Verdict::kRefused) return reply;
  archived_ = false;
  see_callers(join, reply.verdict == Verdict::kWait);
  see_stages(join);
  see_pipeline(join);
  const Contents contents = learn_contents(join, reply.verdict == Verdict::kWait);
  return votes ? vote_with(join, contents, reply) : reply;
}

Reply Oracle::route(const Join& join) {
  if (join.plan->opaque && !join.checked && !join.again && opaque_done_.contains(join.plan->stage) &&
      opaque_done_[join.plan->stage] == *join.plan) {
    Reply reply = say(Verdict::kApplied);
    for (const Game& game : games_) {
      if (!game.retired && game.state == State::kSucceeded && game.plan == *join.plan) reply.round = game.id;
    }
    return reply;
  }
  for (auto game = games_.rbegin(); game != games_.rend(); ++game) {
    if (game->retired || game->state != State::kSucceeded || join.again || !fits(*game, join)) continue;
    if (join.checked && no_news(*game, join)) continue;
    if (join.snapshot && !read_before(*join.snapshot, *game)) continue;
    return say(Verdict::kApplied, game->id);
  }
  for (auto game = games_.rbegin(); game != games_.rend(); ++game) {
    if (game->retired || game->state != State::kFailed || game->heard.contains(join.party)) continue;
    const bool applier_left = game->run && game->run->ended && game->outcome_token == game->run->token;
    const bool never_ran = !game->run && game->outcome_token == Token{};
    if (!game->severed_until && (never_ran || (applier_left && !game->plan.opaque))) continue;
    // "A new process retries instead if it can do so at once."
    bool retries = game->effective.parties <= 1;
    for (const Game& other : games_)
      retries = retries || (!over(other) && fits(other, join) && (other.state != State::kGathering || complete(other)));
    retries = retries && game->run && game->outcome_token == game->run->token;
    for (const Seat& seat : game->seats) retries = retries && seat.who != join.request.incarnation;
    if (retries && !game->severed_until && !game->plan.opaque) continue;
    if (fits(*game, join)) return say(Verdict::kFailed, game->id);
  }
  if (Game* held = holder()) {
    if (held->state == State::kIndeterminate) return say(Verdict::kIndeterminate, held->id);
    if (const auto from = fits(*held, join); from && !votes_apart(*held, join)) {
      if (auto refusal = disagree(*held, join)) return *refusal;
      return sit_down(*held, join, *from);
    }
  }
  if (gated(*join.plan) && join.release.empty() && !reporters_.empty() && mode_ == GateMode::kEnforce &&
      !exempt_.contains(join.party)) {
    return no("RELEASE_MISSING");
  }
  if (takes_an_id(join)) return no("STEP_ID_IN_USE");
  if (runs_early(join)) return no("STAGE_DIFFERS");
  std::size_t gathering = 0;
  for (Game& game : games_) {
    if (game.state != State::kGathering) continue;
    ++gathering;
    if (game.plan != *join.plan) continue;
    if (votes_apart(game, join)) continue;
    if (auto refusal = disagree(game, join)) return *refusal;
    return sit_down(game, join, 0);
  }
  if (gathering >= rules_.gathering_max) return no("GATHERING_LIMIT");
  if (!pin_ && !join.quorum) return no("QUORUM_MISSING");
  if (!pin_ && !join.quorum->roster.empty() && effective(*join.quorum).parties == 0) return no("ROSTER_EMPTY");
  Game game;
  game.id = join.fresh_round;
  game.generation = games_.size() + 1;
  game.plan = *join.plan;
  game.asked = join.quorum.value_or(Quorum{});
  game.effective = effective(game.asked);
  games_.push_back(game);
  return sit_down(games_.back(), join, 0);
}

Reply Oracle::run(const Renew& renew) {
  Reply reply = say(Verdict::kDone);
  bool known = false;
  for (Game& game : games_) {
    if (game.retired) continue;
    for (Seat& seat : game.seats) {
      if (seat.who != renew.incarnation) continue;
      known = true;
      if (over(game) || seat.standing == Standing::kLeft) continue;
      if (seat.until == Instant{}) continue;  // "only a join gives it a process again"
      if (game.state == State::kGathering && seat.deadline <= now_) continue;
      seat.standing = Standing::kLive;
      seat.absent = false;
      seat.until = now_ + seat.term;
      seat.graced = false;
      reply.lease_until = seat.until;
      reply.round = game.id;
    }
  }
  for (Seat& guest : guests_) {
    if (guest.who != renew.incarnation) continue;
    known = true;
    guest.until = now_ + guest.term;
    guest.graced = false;
    reply.lease_until = guest.until;
  }
  for (Game& game : games_) {
    // "A lease that has ended may revive the member, never the applier."
    if (!game.right || game.right->who != renew.incarnation || game.right->token != renew.token) continue;
    if (game.right->until <= now_) continue;
    game.right->until = now_ + game.right->term;
    game.right->graced = false;
    reply.lease_until = game.right->until;
    reply.token = game.right->token;
    reply.round = game.id;
  }
  return known ? reply : no("MEMBER_UNKNOWN");
}

// --- Applying --------------------------------------------------------------------------------------------------------

Reply Oracle::run(const Confirm& confirm) {
  Game* game = find(confirm.round);
  if (game == nullptr) return no("ROUND_UNKNOWN");
  const bool mine = game->state == State::kElected && game->right->who == confirm.request.incarnation &&
                    game->right->token == confirm.token;
  if (!mine) return say(Verdict::kStop, game->id);
  const Right right = *game->right;
  if (confirm.claim == Claim::kRefused) {
    if (confirm.row_token.value >= kImplausible) return no("TOKEN_IMPLAUSIBLE");
    const Token known = token_;
    see_token(confirm.row_token);
    lose_applier(*game);
    see_row(confirm.row_token, known);
    return say(Verdict::kStop, game->id);
  }
  if (confirm.claim == Claim::kDeclined) {
    stand_back(right.who);
    lose_applier(*game);
    return say(Verdict::kStop, game->id);
  }
  const Finding& found = confirm.finding;
  if (found.kind == Finding::Kind::kSuffix && found.from_step >= game->plan.steps.size()) return no("FINDING_INVALID");
  if (found.kind == Finding::Kind::kOutcome && found.outcome && found.outcome->round == game->id) {
    tell(*game, found.outcome->state, found.outcome->token, true);
    return say(Verdict::kStop, game->id);
  }
  if (game->run) return compare(*game, confirm);
  // Nothing of it ever ran: the whole plan is pending, or nothing, or it is obsolete.
  if (found.kind == Finding::Kind::kWhole) return start(*game, confirm, 0);
  if (found.kind == Finding::Kind::kUnknown && game->plan.opaque) return start(*game, confirm, 0);
  if (found.kind == Finding::Kind::kNothing) {
    tell(*game, State::kSucceeded, right.token, false);
  } else if (found.kind == Finding::Kind::kBegun) {
    tell(*game, State::kIndeterminate, right.token, false);
  } else {
    finish(*game, State::kSuperseded);
  }
  return say(Verdict::kStop, game->id);
}

// The table "Applier lost", from the top.
Reply Oracle::compare(Game& game, const Confirm& confirm) {
  const Finding& found = confirm.finding;
  const Token token = game.right->token;
  const bool run_is_known_over = game.run->fenced || game.run->ended;
  const bool sessions_over = run_is_known_over || found.sessions_gone;
  const auto end = [&](State state) {
    tell(game, state, token, false, found.committed.size());
    return say(Verdict::kStop, game.id);
  };
  if (found.kind == Finding::Kind::kNothing) return end(State::kSucceeded);
  if (found.kind == Finding::Kind::kBegun) return end(State::kIndeterminate);
  const bool compared = found.kind != Finding::Kind::kUnknown || game.plan.opaque;
  if (game.severed_until) return end(sessions_over && compared ? State::kFailed : State::kIndeterminate);
  const bool steps_left = found.kind == Finding::Kind::kWhole || found.kind == Finding::Kind::kSuffix;
  if (steps_left && run_is_known_over) {
    return take_up(game, confirm, found.kind == Finding::Kind::kWhole ? 0 : found.from_step);
  }
  if (found.kind == Finding::Kind::kUnknown) {
    const bool retry = game.plan.opaque && game.plan.on_applier_lost == OnApplierLost::kRetry;
    return retry && sessions_over ? take_up(game, confirm, 0) : end(State::kIndeterminate);
  }
  return end(sessions_over ? State::kFailed : State::kIndeterminate);
}

// A decline, and the same for who looked and lacks a step that somebody else has.
void Oracle::stand_back(const IncarnationId& who) {
  for (Game& other : games_) {
    for (Seat& seat : other.seats) {
      if (seat.who == who && !over(other)) seat.declined_until = now_ + rules_.decline;
    }
  }
  for (Seat& guest : guests_) {
    if (guest.who == who) guest.declined_until = now_ + rules_.decline;
  }
}

Reply Oracle::take_up(Game& game, const Confirm& confirm, std::size_t from) {
  const Right right = *game.right;
  if (!game.plan.opaque && steps_passing(game, from) < game.plan.steps.size()) {
    stop(game, from);
    return say(Verdict::kStop, game.id);
  }
  bool he_has_it = false;
  bool somebody_has_it = false;
  for (const Seat& seat : game.seats) {
    if (seat.has_from > from) continue;
    he_has_it = he_has_it || seat.who == right.who;
    somebody_has_it = somebody_has_it || (waits(seat) && seat.may_apply);
  }
  if (he_has_it && !right.to_settle) return start(game, confirm, from);
  if (somebody_has_it) {
    game.left_from = from;
    stand_back(right.who);
    lose_applier(game);
  } else if (!game.plan.opaque) {
    stop(game, from);
  } else {
    tell(game, State::kFailed, right.token, false, confirm.finding.committed.size());
  }
  return say(Verdict::kStop, game.id);
}

Reply Oracle::start(Game& game, const Confirm& confirm, std::size_t from) {
  Right& right = *game.right;
  right.claimed = true;
  right.fenced = confirm.fenced && !game.plan.opaque;
  right.unsure = false;
  right.graced = false;
  right.from = from;
  if (!right.fenced && right.term < rules_.lease_unfenced) right.term = rules_.lease_unfenced;
  right.until = now_ + right.term;
  game.left_from.reset();
  game.run = Lost{right.who, right.token, right.fenced, false};
  game.state = State::kApplying;
  Reply reply = say(Verdict::kProceed, game.id);
  reply.from_step = from;
  reply.token = right.token;
  reply.lease_until = right.until;
  return reply;
}

// The stories have no backfills.
Reply Oracle::run(const BeginStep& begin) {
  Game* game = find(begin.round);
  if (game == nullptr) return say(Verdict::kStop);
  const bool mine = game->state == State::kApplying && game->right->who == begin.request.incarnation &&
                    game->right->token == begin.token;
  if (!mine || game->severed_until) return say(Verdict::kStop, game->id);
  if (begin.step_index >= game->plan.steps.size()) return no("STEP_INVALID");
  if (gated(game->plan, game->plan.steps[begin.step_index])) {
    const Obstacles found = obstacles(*game, begin.step_index);
    if (found.lasting || found.hold_ends) {
      stop(*game, begin.step_index);
      return say(Verdict::kStop, game->id);
    }
    if (found.new_store) return say(Verdict::kWait, game->id);
  }
  asking_ = begin.token;
  allowed_ = begin.step_index;
  return say(Verdict::kProceed, game->id);
}

Reply Oracle::run(const Progressed& progressed) {
  Game* game = find(progressed.round);
  if (game == nullptr || !game->right || game->right->who != progressed.incarnation ||
      game->right->token != progressed.token) {
    return say(Verdict::kStop);
  }
  game->reported_step = progressed.step_index;
  return say(game->severed_until ? Verdict::kStop : Verdict::kDone, game->id);
}

Reply Oracle::run(const Report& report) {
  Game* game = find(report.round);
  if (game == nullptr) return no("ROUND_UNKNOWN");
  const bool his_run = game->run && game->run->who == report.request.incarnation && game->run->token == report.token;
  const bool runs = his_run && game->state == State::kApplying;
  const bool just_lost = his_run && game->state == State::kRecovering && token_ == report.token;
  if (!runs && !just_lost) return say(Verdict::kEvidence, game->id);
  const Reply done = say(Verdict::kDone, game->id);
  if (report.result == RunResult::kSucceeded) {
    tell(*game, State::kSucceeded, report.token, report.in_target);
  } else if (report.result == RunResult::kFailed) {
    tell(*game, State::kFailed, report.token, report.in_target, report.steps_done);
  } else if (report.result == RunResult::kIndeterminate) {
    tell(*game, State::kIndeterminate, report.token, report.in_target);
  } else {
    const Token known = token_;
    if (report.result == RunResult::kFencedOut) {
      if (report.row_token.value >= kImplausible) return no("TOKEN_IMPLAUSIBLE");
      see_token(report.row_token);
    }
    if (report.session_ended) game->run->ended = true;
    if (runs) lose_applier(*game);
    if (report.result == RunResult::kFencedOut) see_row(report.row_token, known);
  }
  return done;
}

Reply Oracle::run(const Leave& leave) {
  if (leave.acknowledge.value > 0) {
    for (Game& game : games_) {
      if (game.retired || game.state != State::kFailed || game.outcome_revision != leave.acknowledge) continue;
      PartyName party = leave.party;
      for (const Seat& seat : game.seats) {
        if (seat.who == leave.request.incarnation) party = seat.party;
      }
      if (party.empty()) return no("PARTY_MISSING");
      game.heard.insert(party);
      return say(Verdict::kDone, game.id);
    }
    return say(Verdict::kDone);
  }
  const IncarnationId& who = leave.request.incarnation;
  Reply reply = say(Verdict::kDone);
  for (Game& game : games_) {
    if (over(game)) continue;
    const bool his = game.right && game.right->who == who;
    const bool his_run = game.run && game.run->who == who && game.run->token == leave.token && leave.session_ended;
    if (his && game.state == State::kApplying && !his_run) return no("APPLIER_RUNNING");
    for (Seat& seat : game.seats) {
      if (seat.who == who) go(seat);
    }
    reply.round = game.id;
    if (his && game.state == State::kElected) {
      if (game.right->unsure) suppose_a_run(game);
      lose_applier(game);
    } else if (his_run && (his || (game.state == State::kRecovering && token_ == leave.token))) {
      game.run->ended = true;
      const auto& found = leave.finding;
      if (found && found->kind == Finding::Kind::kOutcome && found->outcome && found->outcome->round == game.id) {
        tell(game, found->outcome->state, leave.token, true);
      } else if (found && found->kind == Finding::Kind::kBegun) {
        tell(game, State::kIndeterminate, leave.token, false);
      } else if (game.severed_until) {
        tell(game, State::kFailed, leave.token, false, found ? found->committed.size() : 0);
      } else if (game.state == State::kApplying) {
        lose_applier(game);
      }
    }
  }
  std::erase_if(guests_, [&](const Seat& guest) { return guest.who == who; });
  return reply;
}

// --- Operators -------------------------------------------------------------------------------------------------------

Reply Oracle::run(const SeverRound& sever) {
  std::vector<Game*> chosen;
  if (!sever.round.empty()) {
    Game* game = find(sever.round);
    if (game == nullptr) return no("ROUND_UNKNOWN");
    if (over(*game)) return no("ROUND_ENDED");
    chosen.push_back(game);
  } else if (Game* held = holder()) {
    chosen.push_back(held);
  } else {
    for (Game& game : games_) {
      if (game.state == State::kGathering) chosen.push_back(&game);
    }
  }
  if (chosen.empty()) {  // "If no round is active, it revokes those for any pending gated step."
    bool any = false;
    for (auto& [party, vote] : votes_) {
      for (const auto& [one, stage] : stages_) {
        if (!pending(one) || !was_for(vote, one)) continue;
        revoke(vote);
        any = true;
      }
    }
    return any ? say(Verdict::kDone) : no("NOTHING_TO_SEVER");
  }
  if (chosen.front()->state == State::kIndeterminate) return no("ROUND_INDETERMINATE");
  Reply reply = say(Verdict::kDone, chosen.front()->id);
  std::vector<Step> aborted;
  for (Game* game : chosen) {
    reply.rounds.push_back(game->id);
    for (const Step& step : game->plan.steps) {
      if (!game->severed_until && borrows(game->plan) && gated(game->plan, step)) aborted.push_back(step);
    }
    if (game->state == State::kGathering) {
      finish(*game, State::kDissolved);
      continue;
    }
    if (game->severed_until) continue;
    if (game->right && game->right->unsure) suppose_a_run(*game);
    Duration wait = game->right ? game->right->term : rules_.lease;
    if (game->run && !game->run->fenced) wait += rules_.lock_delay_unfenced;
    game->severed_until = now_ + wait;
    if (!game->run || game->run->ended) tell(*game, State::kFailed, Token{}, false);
  }
  // "A sever revokes the ballots that support one of the round's gated steps, or did until they expired."
  for (const Step& step : aborted) {
    for (auto& [party, vote] : votes_) {
      if (was_for(vote, migration(step))) revoke(vote);
    }
  }
  return reply;
}

Reply Oracle::run(const ResolveBegin& begin) {
  Game* game = find(begin.round);
  if (game == nullptr) return no("ROUND_UNKNOWN");
  if (game->state != State::kIndeterminate) return no("NOT_INDETERMINATE");
  if (quiet()) return no("RESYNCHRONISING");
  if (begin.seen < game->outcome_revision || begin.seen > revision_) return no("REVISION_STALE");
  token_ = token_.next();
  game->resolving = {begin.request.incarnation, token_};
  Reply reply = say(Verdict::kDone, game->id);
  reply.token = token_;
  return reply;
}

Reply Oracle::run(const ResolveFinish& finish) {
  Game* game = find(finish.round);
  if (game == nullptr) return no("ROUND_UNKNOWN");
  if (game->state != State::kIndeterminate || game->resolving != std::pair(finish.request.incarnation, finish.token)) {
    return no("RESOLUTION_STALE");
  }
  const Reply done = say(Verdict::kDone, game->id);
  if (finish.claimed && finish.found && finish.found->round == game->id) {
    tell(*game, finish.found->state, finish.found->token, true);
    return done;
  }
  if (finish.verdict != State::kSucceeded && finish.verdict != State::kFailed) return no("VERDICT_INVALID");
  if (binding_ && !finish.claimed && !finish.attest_database_gone) return no("CLAIM_REQUIRED");
  if (!finish.attest_stopped && !finish.attest_database_gone) return no("ATTESTATION_REQUIRED");
  tell(*game, finish.verdict, finish.token, false);
  return done;
}

Reply Oracle::run(const SetTarget& set) {
  bool in_use = false;
  for (const Game& game : games_) in_use = in_use || !over(game);
  for (const auto& [id, instance] : instances_) in_use = in_use || !instance.silent_since;
  if (set.archive == true && in_use) return no("TARGET_IN_USE");
  archived_ = set.archive.value_or(archived_);
  const bool known = set.excuse && excused_.contains(*set.excuse);
  if (set.change_pin) pin_ = set.pin;
  if (set.excuse && set.excuse_for.count() > 0) excused_[*set.excuse] = now_ + set.excuse_for;
  if (set.excuse && set.excuse_for.count() <= 0) excused_.erase(*set.excuse);
  // A pinned roster that is excused to the last party could be completed by nobody.
  const bool excuses = set.excuse && set.excuse_for.count() > 0;
  if (pin_ && !pin_->roster.empty() && effective({}).parties == 0 && (excuses || set.change_pin)) {
    return no("ROSTER_EMPTY");
  }
  if (excuses && !known && excused_.size() > rules_.parties_max) return no("EXCUSES_LIMIT");
  if (set.rebind && holder() != nullptr) return no("TARGET_BUSY");
  if (set.rebind) be_in(*set.rebind);
  requorum();
  return say(Verdict::kDone);
}

// --- Votes -----------------------------------------------------------------------------------------------------------

void Oracle::unvote(Seat& seat) {
  if (seat.vote_until == Instant{} || seat.standing != Standing::kLive) return;
  if (seat.absent) seat.deadline = seat.vote_until;
  seat.vote_until = seat.votes_since = Instant{};
  if (seat.absent) seat.standing = Standing::kLeft;
  seat.absent = false;
}

// The process goes; what it voted stays.
void Oracle::go(Seat& seat) const {
  if (seat.standing == Standing::kLive && seat.vote_until > now_) {
    seat.absent = true;
    seat.until = Instant{};
  } else {
    seat.standing = Standing::kLeft;
  }
}

const Oracle::Seat* Oracle::speaker(const Game& game, const PartyName& party) {
  const Seat* present = nullptr;
  const Seat* vote = nullptr;
  for (const Seat& seat : game.seats) {
    if (seat.party != party || seat.standing != Standing::kLive) continue;
    const Seat*& best = seat.absent ? vote : present;
    if (best == nullptr || seat.arrival > best->arrival) best = &seat;
  }
  return present != nullptr ? present : vote;
}

// "A party has one vote."
Instant Oracle::vote_anew(const Game& in, const Seat& now) {
  Instant since = now_;
  for (Game& game : games_) {
    if (game.state != State::kGathering) continue;
    for (Seat& seat : game.seats) {
      if (seat.party != now.party || seat.who == now.who || seat.vote_until == Instant{}) continue;
      if (seat.standing != Standing::kLive) continue;
      if (game.id == in.id && seat.release == now.release && seat.vote_until > now_) {
        since = std::min(since, seat.votes_since);
      }
      unvote(seat);
    }
  }
  return since;
}

// "Whose vote completes the quorum stays, unless a process of another party waits that can apply."
Reply Oracle::stay_or_go(Game& game, Seat& seat) {
  bool another = false;
  for (const Seat& other : game.seats) {
    const bool electable = game.state != State::kGathering || may_be_elected(game, other.party);
    another = another || (other.party != seat.party && waits(other) && other.may_apply && electable);
  }
  const bool has_prefix = seat.accepts_prefix && usable(game.plan, steps_voted(game)) > 0;
  const bool wanted = game.state != State::kGathering || complete(game) || has_prefix;
  if (seat.may_apply && wanted && !another) {
    Reply reply = say(Verdict::kWait, game.id);
    reply.lease_until = seat.until;
    return reply;
  }
  seat.absent = true;
  seat.until = Instant{};
  return say(Verdict::kDone, game.id);
}

// "A join with a vote that is not refused replaces the previous vote, even if it has nothing pending."
Reply Oracle::vote_with(const Join& join, const Contents& contents, Reply reply) {
  Seat voter = new_seat(join, 0, 0);
  Quorum asked = pin_ ? *pin_ : join.quorum.value_or(Quorum{});
  bool renews = !join.fixed_expiry && join.vote_for == rules_.vote_default && !pipelines_.contains(join.party);
  if (before_deploy(join) && !contents.listed.empty()) {  // "with their quorum, hold and expiry"
    const LastVote& before = votes_.at(join.party);
    asked = before.asked;
    voter.hold = before.voter.hold;
    voter.unattended = before.voter.unattended;
    voter.vote_until = before.voter.vote_until;
    renews = before.renews;
  }
  const bool amends = adds_nothing(join);
  const bool changed = amends ? amend(join, voter, contents, asked)
                              : cast(voter, contents, asked, join.deployed && !before_deploy(join), renews);
  if (reply.verdict == Verdict::kWait) {
    Game& game = *find(*reply.round);
    Seat& seat = *std::ranges::find(game.seats, join.request.incarnation, &Seat::who);
    if (amends) seat.vote_until = voter.vote_until;
    reply = stay_or_go(game, seat);
    if (amends && seat.absent && !may_count(game, join.party, 0)) unvote(seat);
  } else {
    for (Game& game : games_) {
      for (Seat& seat : game.seats) {
        if (game.state == State::kGathering && game.plan != join.plan && seat.party == join.party) unvote(seat);
      }
    }
  }
  reply.vote_changed = changed;
  return reply;
}

Reply Oracle::run(const Vote& vote) {
  if (vote.withdraw) {
    std::optional<RoundId> from;
    for (Game& game : games_) {
      for (Seat& seat : game.seats) {
        if (game.retired || over(game) || seat.party != vote.party || seat.vote_until == Instant{}) continue;
        if (game.state != State::kGathering) return no("VOTE_COUNTED");
        if (seat.standing == Standing::kLive) from = game.id;
        unvote(seat);
      }
    }
    const bool had_ballot = votes_.contains(vote.party) && votes_[vote.party].voter.vote_until > now_;
    if (!from && !had_ballot) return no("VOTE_UNKNOWN");
    if (votes_.contains(vote.party)) revoke(votes_[vote.party]);
    Reply reply = say(Verdict::kDone, from);
    reply.vote_changed = true;
    return reply;
  }
  Game* chosen = nullptr;
  for (Game& game : games_) {
    if (game.retired || over(game) || !plan_hash(game.plan).value.starts_with(vote.plan.value)) continue;
    if (chosen != nullptr && game.plan != chosen->plan) return no("PLAN_AMBIGUOUS");
    chosen = &game;
  }
  if (chosen == nullptr) return no("PLAN_UNKNOWN");
  if (!may_count(*chosen, vote.party, chosen->plan.steps.size() - 1)) return no("DEPLOYED_REQUIRED");
  if (chosen->seats.size() >= rules_.members_max) return no("PARTIES_LIMIT");
  std::erase_if(chosen->seats, [&](const Seat& seat) { return seat.who == vote.request.incarnation; });
  Seat seat;
  seat.party = vote.party;
  seat.who = vote.request.incarnation;
  seat.may_apply = false;
  seat.arrival = ++arrivals_;
  seat.came = now_;
  seat.vote_until = now_ + (vote.vote_for.count() > 0 ? vote.vote_for : rules_.vote_default);
  seat.votes_since = vote_anew(*chosen, seat);
  seat.absent = true;
  chosen->seats.push_back(seat);
  // "An approval has the steps of the plan that it names, and asks for no quorum."
  const Contents contents = borrows(chosen->plan) ? learn_contents({}, std::nullopt, &chosen->plan) : Contents{};
  Reply reply = say(Verdict::kDone, chosen->id);
  reply.vote_changed = cast(seat, contents, Quorum{});
  return reply;
}

// "Votes outlive a round that came to nothing, where its plan is still wanted."
void Oracle::gather_for_votes() {
  for (const RoundId& id : std::vector<RoundId>(ended_)) {
    const auto at = std::ranges::find_if(games_, [&](const Game& game) { return game.id == id && !game.retired; });
    if (at == games_.end()) continue;
    Game was = *at;
    const bool stopped = was.state == State::kSuperseded && was.run && was.left_from;
    const bool failed = was.state == State::kFailed && !was.severed_until;
    if (!failed && !stopped && (was.state != State::kSuperseded || effective(was.asked) == was.effective)) continue;
    bool wanted = effective(was.asked).parties > 0;
    for (const Game& other : games_) {
      if (other.retired || other.state != State::kSucceeded || other.lingers_until != was.lingers_until) continue;
      for (const Step& mine : was.plan.steps)
        wanted = wanted && std::ranges::find(other.plan.steps, mine) == other.plan.steps.end();
    }
    for (std::size_t i = 0; stopped && i < *was.left_from; ++i) was.plan.steps.erase(was.plan.steps.begin());
    for (std::size_t i = 0; failed && !was.plan.opaque && i < was.steps_done && !was.plan.steps.empty(); ++i)
      was.plan.steps.erase(was.plan.steps.begin());
    wanted = wanted && !was.plan.steps.empty();
    for (const Game& other : games_) wanted = wanted && (other.state != State::kGathering || other.plan != was.plan);
    Game again;
    for (const Seat& seat : was.seats) {
      if (seat.standing != Standing::kLive || seat.vote_until <= now_) continue;
      bool replaced = false;
      if (const auto vote = votes_.find(seat.party); vote != votes_.end() && borrows(was.plan)) {
        replaced = vote->second.voter.vote_until <= now_;
        for (const Step& step : was.plan.steps) replaced = replaced || !has(vote->second.contents, migration(step));
        const bool other_quorum = effective(vote->second.asked) != effective(was.asked);
        replaced = replaced || (other_quorum && std::ranges::count(vote->second.replaced, seat.who) > 0);
      } else if (vote != votes_.end()) {
        replaced = std::ranges::count(vote->second.replaced, seat.who) > 0;
      }
      if (replaced) continue;
      again.seats.push_back(seat);
      again.seats.back().absent = true;
      again.seats.back().until = Instant{};
      again.seats.back().declined_until = Instant{};
      again.seats.back().has_from = 0;
    }
    if (!wanted || again.seats.empty()) continue;
    std::string name = sha256_hex(was.id.value + "\n" + std::to_string(was.generation)).substr(0, 32);
    name[12] = name[16] = '8';
    again.id = RoundId{name.substr(0, 8) + "-" + name.substr(8, 4) + "-" + name.substr(12, 4) + "-" +
                       name.substr(16, 4) + "-" + name.substr(20)};
    if (find(again.id) != nullptr) continue;  // "has already restored the next generation"
    if (failed && !was.run) {                 // nobody has to hear that nothing was applied
      for (const Seat& seat : was.seats) at->heard.insert(seat.party);
    }
    again.generation = games_.size() + 1;
    again.plan = was.plan;
    again.asked = was.asked;
    again.effective = effective(was.asked);
    games_.push_back(again);
  }
}

// --- What must be equal ----------------------------------------------------------------------------------------------

std::string picture(const Reply& reply) {
  std::ostringstream out;
  out << "verdict " << static_cast<int>(reply.verdict);
  if (reply.error) out << ' ' << reply.error->reason;
  if (reply.round) out << " round " << reply.round->value;
  for (const RoundId& id : reply.rounds) out << " severed " << id.value;
  out << " from " << reply.from_step << " token " << reply.token.value;
  if (reply.lease_until) out << " lease until " << reply.lease_until->ms;
  if (reply.vote_changed) out << " vote changed";
  return out.str();
}

std::string Oracle::picture() const {
  std::ostringstream out;
  out << "now " << now_.ms << " token " << token_.value << " rounds " << games_.size() << " arrivals " << arrivals_
      << "\npin " << (pin_ ? plain(*pin_) : "none") << " bound "
      << (binding_ ? binding_->minted_id + " " + binding_->database : "no") << " excused";
  for (const auto& [party, until] : excused_) out << ' ' << party.value << '@' << until.ms;
  if (quiet_since_) out << "\nlooking back since " << quiet_since_->ms;
  out << "\nopaque";
  for (const auto& [stage, plan] : opaque_done_) out << ' ' << to_string(stage) << '=' << plan_hash(plan).value;
  const auto seat_line = [&](const Seat& seat) {
    static const char* const kStandings[] = {"live", "lapsed", "left"};
    out << "\n    " << seat.who.value << " of " << seat.party.value << ' '
        << kStandings[static_cast<std::size_t>(seat.standing)] << " until " << seat.until.ms << " deadline "
        << seat.deadline.ms << " from " << seat.has_from << " arrival " << seat.arrival << " declined "
        << seat.declined_until.ms;
    if (seat.vote_until != Instant{}) {
      out << " votes until " << seat.vote_until.ms << " since " << seat.votes_since.ms << (seat.absent ? " alone" : "");
    }
  };
  for (const Game& game : games_) {
    if (game.retired) continue;
    out << "\nround " << game.id.value << " generation " << game.generation << ' ' << to_string(game.state) << " of "
        << plain(game.effective) << (game.let_pass ? " let pass" : "") << " counts";
    for (const PartyName& party : counted(game)) out << ' ' << party.value;
    for (const ReleaseName& release : game.tolerates) out << " named " << release.value;
    out << " prefix " << game.prefix << " hold " << held_until(game).ms;
    if (game.right) {
      out << "\n  granted " << game.right->who.value << " token " << game.right->token.value
          << (game.right->to_settle ? " settle" : "") << (game.right->claimed ? " claimed" : "")
          << (game.right->fenced ? " fenced" : "") << (game.right->unsure ? " unsure" : "") << " until "
          << game.right->until.ms;
    }
    if (game.run) {
      out << "\n  ran " << game.run->who.value << " token " << game.run->token.value
          << (game.run->fenced ? " fenced" : "") << (game.run->ended ? " ended" : "");
    }
    if (game.left_from) out << "\n  left from " << *game.left_from;
    if (game.severed_until) out << "\n  severed until " << game.severed_until->ms;
    if (game.resolving) out << "\n  resolving " << game.resolving->second.value;
    if (game.state == State::kSucceeded || game.state == State::kFailed || game.state == State::kIndeterminate) {
      out << "\n  outcome of " << game.outcome_token.value << (game.outcome_in_target ? " in target" : "") << " heard";
      for (const PartyName& party : game.heard) out << ' ' << party.value;
    }
    if (over(game)) out << "\n  lingers until " << game.lingers_until.ms;
    for (const RoundId& id : at_odds(game)) out << "\n  at odds with " << id.value;
    for (const Seat& seat : game.seats) seat_line(seat);
  }
  out << "\nguests";
  for (const Seat& guest : guests_) seat_line(guest);
  return out.str() + releases_picture() + gate_picture();
}

}  // namespace syzygy::round
