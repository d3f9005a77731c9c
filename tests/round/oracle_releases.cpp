// The oracle's release sets and ballots: PROTOCOL.md, "Releases" and "Voting", with plain sets of (ID, checksum).
#include <algorithm>
#include <sstream>

#include "oracle.h"

namespace syzygy::round {

// --- Sets ------------------------------------------------------------------------------------------------------------

Oracle::Migration Oracle::migration(const Step& step) { return {step.id.value, step.content.substr(0, 16)}; }

bool Oracle::reverts(const Plan& plan) {
  return std::ranges::count(plan.steps, Direction::kDown, &Step::direction) > 0;
}

bool Oracle::before_deploy(const Join& join) {
  return join.plan ? join.plan->stage == PlanStage::kPreDeploy : join.pre_deploy;
}

bool Oracle::is_applied(const std::string& id) const { return std::ranges::count(applied_, id, &Migration::first) > 0; }

bool Oracle::pending(const Migration& one) const {
  return !is_applied(one.first) && stages_.at(one) != Stage::kPreDeploy;
}

bool Oracle::borrows(const Plan& plan) { return gated(plan) && !plan.opaque && !reverts(plan); }

// "A set contains a step if it lists the ID with the same checksum, with an empty checksum, or with one that the
// history has also shown for that applied step. It also contains every ID up to its floor that it does not list."
bool Oracle::has(const Contents& contents, const Migration& wanted) const {
  bool lists_id = false;
  for (const Migration& one : contents.listed) {
    if (one.first != wanted.first) continue;
    if (one == wanted || one.second.empty() || wanted.second.empty()) return true;
    if (applied_.contains(one) && applied_.contains(wanted)) return true;
    lists_id = true;
  }
  return !lists_id && wanted.first <= contents.floor;
}

bool Oracle::has_all(const Contents& whole, const Contents& part) const {
  return std::ranges::all_of(part.listed, [&](const Migration& one) { return has(whole, one); });
}

// If the history does not show the ID, any checksum may be the applied one.
bool Oracle::has_applied(const Contents& contents, const std::string& id) const {
  if (!is_applied(id)) return has(contents, {id, ""});
  return std::ranges::any_of(applied_, [&](const Migration& one) { return one.first == id && has(contents, one); });
}

Oracle::Contents Oracle::learn_contents(const ReleaseName& name, const std::optional<Manifest>& manifest,
                                        const Plan* plan) {
  const auto stages_before = stages_;
  const auto releases_before = releases_;
  Contents contents;
  const auto list = [&](const Migration& one, Stage stage) {
    contents.listed.insert(one);
    if (!stages_.contains(one) || (!applied_.contains(one) && stage != Stage::kUnknown)) stages_[one] = stage;
  };
  if (manifest) {
    contents.floor = manifest->floor.value;
    for (const ListedStep& step : manifest->steps) list({step.id.value, step.checksum.substr(0, 16)}, step.stage);
  } else {
    for (const Step& step : plan->steps) list(migration(step), step.stage);
  }
  const auto eras_before = eras_;
  if (!name.empty()) define(name, contents, manifest.has_value());
  if (stages_ == stages_before && releases_ == releases_before) return contents;
  // The name may return to a set that it had.
  Contents kept = contents;
  const auto keep = [&](const Contents& other) { kept.listed.insert(other.listed.begin(), other.listed.end()); };
  if (releases_before.contains(name)) keep(releases_before.at(name).contents);
  for (const auto& [reused, original] : originals_) keep(original);
  for (const auto& [reused, eras] : eras_before) {
    for (const Era& era : eras) keep(era.contents);
  }
  forget_unused(kept);
  return contents;
}

// Returns the set of the join's ballot: "the join's manifest or, without one, the steps of its gated plan. It is empty
// for an opaque plan and a revert."
Oracle::Contents Oracle::learn_contents(const Join& join, bool waits) {
  if (join.plan ? join.plan->opaque || reverts(*join.plan) : !join.manifest) return {};
  const bool counts = join.vote_for.count() > 0 && (join.manifest || gated(*join.plan));
  const bool narrows =
      !counts && join.manifest && (before_deploy(join) || (waits && adds_nothing(join) && gated(*join.plan)));
  if (!counts && !narrows && join.release.empty()) return {};
  const Contents contents = learn_contents(join.release, join.manifest, join.plan ? &*join.plan : nullptr);
  originals_.erase(join.release);
  if (narrows && votes_.contains(join.party)) narrow(join, contents);
  if (!counts || !before_deploy(join)) return counts ? contents : Contents{};
  // "A pre-deploy vote adds no step."
  return votes_.contains(join.party) ? retained_of(votes_[join.party], contents) : Contents{};
}

Oracle::Contents Oracle::retained_of(const LastVote& vote, const Contents& shipped) const {
  Contents retained;
  for (const Migration& one : vote.contents.listed) {
    if (!is_applied(one.first) && backs(vote, one) && has(shipped, one)) retained.listed.insert(one);
  }
  return retained;
}

// "A pre-deploy join without a vote narrows the ballot."
bool Oracle::narrow(const Join& join, const Contents& shipped) {
  LastVote& vote = votes_[join.party];
  const auto lacked = [&](const Migration& one) { return pending(one) && backs(vote, one) && !has(shipped, one); };
  if (std::ranges::none_of(vote.contents.listed, lacked)) return false;
  const Contents retained = retained_of(vote, shipped);
  const Instant until = vote.voter.vote_until;
  revoke(vote);
  vote.contents = retained;
  vote.voter.vote_until = until;
  if (before_deploy(join)) vote.voter.release = join.release;
  return true;
}

// "A pre-deploy step is refused while another step under its ID is in a live instance's release, or in a ballot."
bool Oracle::takes_an_id(const Join& join) const {
  const auto clashes = [&](const Contents& contents, const Migration& one) {
    return stages_.at(one) != Stage::kPreDeploy && std::ranges::any_of(join.plan->steps, [&](const Step& step) {
             return step.stage == Stage::kPreDeploy && step.direction == Direction::kUp && step.id.value == one.first &&
                    !has(contents, migration(step));
           });
  };
  if (join.plan->opaque) return false;
  for (const auto& [id, instance] : instances_) {
    const auto known = releases_.find(instance.release);
    if (instance.silent_since || known == releases_.end() || true_release(instance).empty()) continue;
    for (const Migration& one : known->second.contents.listed) {
      if (clashes(known->second.contents, one)) return true;
    }
  }
  for (const auto& [party, vote] : votes_) {
    if (party == join.party || vote.voter.release.empty() || excused_.contains(party)) continue;
    for (const Migration& one : vote.contents.listed) {
      if (clashes(vote.contents, one) && backs(vote, one)) return true;
    }
  }
  return false;
}

// "A pre-deploy step is also refused while another party's last manifest of the same release lists it as post-deploy."
bool Oracle::runs_early(const Join& join) const {
  std::set<Migration> early;
  for (const Step& step : join.plan && !join.plan->opaque ? join.plan->steps : std::vector<Step>{}) {
    if (step.stage == Stage::kPreDeploy && step.direction == Direction::kUp) early.insert(migration(step));
  }
  const Manifest manifest = join.manifest.value_or(Manifest{});
  for (const ListedStep& step : manifest.steps) {
    const Migration one{step.id.value, step.checksum.substr(0, 16)};
    if (step.stage != Stage::kPreDeploy) early.erase(one);
    if (step.stage == Stage::kPreDeploy && !join.plan && join.pre_deploy) early.insert(one);
  }
  for (const auto& [copy, steps] : deferred_) {
    if (copy.first == join.party || copy.second != join.release) continue;
    if (std::ranges::any_of(steps, [&](const Migration& one) { return early.contains(one); })) return true;
  }
  return false;
}

void Oracle::see_stages(const Join& join) {
  if (!join.manifest || join.release.empty() || (join.plan && (join.plan->opaque || reverts(*join.plan)))) return;
  for (const ListedStep& step : join.manifest->steps) {
    const Migration one{step.id.value, step.checksum.substr(0, 16)};
    if (step.stage == Stage::kPostDeploy) deferred_[{join.party, join.release}].insert(one);
    if (step.stage == Stage::kPreDeploy) deferred_[{join.party, join.release}].erase(one);
  }
  for (auto& [copy, steps] : deferred_)
    std::erase_if(steps, [&](const Migration& one) { return is_applied(one.first); });
}

void Oracle::define(const ReleaseName& name, const Contents& contents, bool exact) {
  if (!releases_.contains(name)) {
    releases_[name] = {contents, exact, {}};
    return;
  }
  KnownRelease& known = releases_[name];
  const bool old_has_new = has_all(known.contents, contents);
  const bool new_has_old = has_all(contents, known.contents);
  if (!exact && !known.exact) {  // "the union of the forward plans that named it"
    known.contents.listed.insert(contents.listed.begin(), contents.listed.end());
    return;
  }
  if (!exact && old_has_new) return;  // "An exact set that contains the plan stays as it is"
  const bool same = exact && new_has_old && (old_has_new || !known.exact);
  // "Any other change of a name's set redefines it."
  if (!same && known.redefined != now_) end_era(name);
  known = {contents, exact, same ? known.redefined : now_};
}

// A migration is known while it is applied, or a release, a ballot or an outlasted vote lists it.
void Oracle::forget_unused(const Contents& newest) {
  std::set<Migration> used = applied_;
  const auto use = [&](const Contents& contents) { used.insert(contents.listed.begin(), contents.listed.end()); };
  use(newest);
  for (const auto& [name, release] : releases_) use(release.contents);
  for (const auto& [party, vote] : votes_) use(vote.contents);
  for (const auto& [party, ends] : ended_in_) {
    for (const Ended& ended : ends) use(ended.voted);
  }
  const auto unused = [&](const auto& entry) { return !used.contains(entry.first); };
  std::erase_if(stages_, unused);
  std::erase_if(changed_, unused);
  for (auto& [party, vote] : votes_) std::erase_if(vote.since, unused);
}

Reply Oracle::run(const RegisterRelease& registered) {
  const ReleaseName& name = registered.release;
  const KnownRelease before = releases_.contains(name) ? releases_.at(name) : KnownRelease{};
  learn_contents(name, registered.manifest, nullptr);
  if (before.exact && before.redefined != releases_.at(name).redefined) {
    originals_.try_emplace(name, before.contents);
    if (originals_.at(name) == releases_.at(name).contents) originals_.erase(name);
  }
  return say(Verdict::kDone);
}

// --- The history -----------------------------------------------------------------------------------------------------

void Oracle::mark(const Migration& one, bool applied) {
  if (applied ? applied_.insert(one).second : applied_.erase(one) > 0) changed_[one] = arrivals_;
}

void Oracle::see_step(const Step& step) {
  const Migration one = migration(step);
  if (step.direction == Direction::kDown) {
    for (const auto& [other, stage] : stages_) {
      if (other.first == one.first) mark(other, false);
    }
  } else if ((knows_history_ || stages_.contains(one)) && !applied_.contains(one)) {
    stages_[one] = step.stage;
    mark(one, true);
  }
}

// A checksum that was applied stays so while the history has its ID: the new one was accepted as equal.
void Oracle::see_history(const std::vector<ListedStep>& applied) {
  std::map<std::string, Stage> ids;
  for (const ListedStep& step : applied) {
    ids[step.id.value] = step.stage;
    mark({step.id.value, step.checksum.substr(0, 16)}, true);
  }
  for (const Migration& one : std::set<Migration>(applied_)) {
    if (ids.contains(one.first)) {
      stages_[one] = ids[one.first];
    } else {
      mark(one, false);
    }
  }
  knows_history_ = true;
}

// "The list is ignored if it was read before a lingering round succeeded, unless the joiner states that it has
// checked."
void Oracle::see_history(const Join& join) {
  for (const Game& game : games_) {
    if (!game.retired && game.state == State::kSucceeded && !join.checked && read_before(*join.snapshot, game)) return;
  }
  if (join.snapshot->applied) return see_history(*join.snapshot->applied);
  if (!knows_history_) return;
  for (const Step& step : join.snapshot->recent) see_step(step);
}

void Oracle::see_outcome(const Game& game, std::size_t steps_done) {
  const auto matches_exact_set = [&](const std::string& pattern) {
    return std::ranges::any_of(releases_, [&](const auto& release) {
      const std::string& name = release.first.value;
      return release.second.exact &&
             (pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1)) : name == pattern);
    });
  };
  for (std::size_t i = 0; i < steps_done && i < game.plan.steps.size(); ++i) {
    // "An applied step leaves a declaration, unless it is an up migration and the declaration matches a release with
    // an exact set."
    const bool is_up_migration = !game.plan.opaque && game.plan.steps[i].direction == Direction::kUp;
    for (auto& [pattern, permit] : compatible_) {
      if (!is_up_migration || !matches_exact_set(pattern)) permit.steps.erase(change(game.plan.steps[i]));
    }
    use_permits(game.plan.steps[i]);
    completed_.erase(change(game.plan.steps[i]));
    if (game.plan.opaque) continue;
    const Step& step = game.plan.steps[i];
    const bool was_gated = std::ranges::any_of(stages_, [&](const auto& known) {
      const bool ran = applied_.contains(known.first) || !is_applied(step.id.value);
      return known.first.first == step.id.value && ran && known.second != Stage::kPreDeploy;
    });
    const bool votes = !votes_.empty() || !pipelines_.empty();
    if (step.direction == Direction::kDown && was_gated && votes && (!paused_ || paused_by_loss_)) {
      paused_ = paused_by_revert_ = true;
      paused_by_loss_ = false;
    }
    see_step(step);
    if (!reverts(game.plan)) continue;
    for (auto& [party, vote] : votes_) vote.contents.listed.empty() ? annul(vote) : revoke(vote);
  }
}

// --- Ballots ---------------------------------------------------------------------------------------------------------

// "A ballot supports a step if it is current, its set contains the step, and it was cast after the step was last seen
// to be applied or reverted."
bool Oracle::backs(const LastVote& vote, const Migration& one) const {
  return vote.voter.vote_until > now_ && was_for(vote, one);
}

bool Oracle::was_for(const LastVote& vote, const Migration& one) const {
  for (const Migration& seen : {one, Migration{one.first, ""}}) {
    if (changed_.contains(seen) && changed_.at(seen) >= vote.voter.arrival) return false;
  }
  return has(vote.contents, one);
}

Instant Oracle::backed_since(const LastVote& vote, const Migration& one) {
  return vote.since.contains(one) ? vote.since.at(one) : vote.voter.came;
}

// "The ballot forgets waiting processes last."
void Oracle::keep_newest(std::vector<IncarnationId>& list, const IncarnationId& who) const {
  std::erase(list, who);
  if (list.size() == 16) {
    std::vector<IncarnationId> gone = list;
    for (const Game& game : games_) {
      if (game.state != State::kGathering) continue;
      for (const Seat& seat : game.seats) {
        if (seat.standing != Standing::kLeft && !seat.absent) std::erase(gone, seat.who);
      }
    }
    list.erase(gone.empty() ? list.begin() : std::ranges::find(list, gone.front()));
  }
  list.push_back(who);
}

// "The processes that cast the old one leave their gathering rounds."
void Oracle::dismiss(const LastVote& vote) {
  for (Game& game : games_) {
    for (Seat& seat : game.seats) {
      if (game.state != State::kGathering || seat.standing != Standing::kLive) continue;
      if (std::ranges::count(vote.replaced, seat.who) == 0) continue;
      unvote(seat);
      seat.standing = Standing::kLeft;
    }
  }
}

// "It ends, so do the party's votes in gathering rounds, and its processes are treated as those of a replaced vote."
void Oracle::revoke(LastVote& vote) {
  annul(vote);
  for (Game& game : games_) {
    for (Seat& seat : game.seats) {
      if (game.state == State::kGathering && seat.party == vote.voter.party) unvote(seat);
    }
  }
  for (const IncarnationId& who : vote.casters) keep_newest(vote.replaced, who);
  vote.casters.clear();
  dismiss(vote);
}

bool Oracle::cast(const Seat& voter, const Contents& contents, const Quorum& asked, bool deployed, bool renews) {
  LastVote vote{voter, contents, asked, {}, {}, {}};
  vote.voter.arrival = ++arrivals_;
  vote.voter.votes_since = now_;
  bool changed = true;
  if (votes_.contains(voter.party)) {
    const LastVote& before = votes_[voter.party];
    // "For each pending step that both support, the party keeps the earlier time."
    for (const auto& [one, stage] : stages_) {
      if (pending(one) && backs(before, one) && backs(vote, one)) vote.since[one] = backed_since(before, one);
    }
    vote.deployed = before.deployed;
    deployed = deployed && std::ranges::count(before.casters, voter.who) == 0;
    const bool differs = before.voter.release != voter.release || before.contents != contents || before.asked != asked;
    vote.replaced = before.replaced;
    for (const IncarnationId& who : before.casters) {
      if (who != voter.who) keep_newest(differs ? vote.replaced : vote.casters, who);
    }
    std::erase(vote.replaced, voter.who);
    changed = differs || before.voter.vote_until <= now_;
  }
  vote.renews = renews;
  if (deployed) {
    vote.deployed = now_;
    if (pipelines_.contains(voter.party)) pipelines_.at(voter.party).alone.clear();
    for (Ended& ended : ended_in_[voter.party]) ended = {ended.name, ended.started, ended.at};
  }
  keep_newest(vote.casters, voter.who);
  dismiss(vote);
  if (!votes_.contains(voter.party) && votes_.size() >= rules_.parties_max) drop_vote();
  votes_[voter.party] = vote;
  return changed;
}

// "A new party's vote drops the ballot that was cast first", except that of "a live member of any round".
void Oracle::drop_vote() {
  std::map<PartyName, LastVote> unseated = votes_;
  for (const Game& game : games_) {
    for (const Seat& seat : game.seats) {
      if (!game.retired && seat.standing == Standing::kLive) unseated.erase(seat.party);
    }
  }
  const auto earliest =
      std::ranges::min_element(unseated, {}, [](const auto& one) { return one.second.voter.arrival; });
  if (earliest != unseated.end()) votes_.erase(earliest->first);
}

void Oracle::annul(LastVote& vote) const {
  vote.voter.vote_until = std::min(vote.voter.vote_until, now_);
  vote.contents = {};
}

void Oracle::annul_all() {
  for (auto& [party, vote] : votes_) annul(vote);
}

// --- The quorum of one step ------------------------------------------------------------------------------------------

// "A party that is not a member, and not excused, counts for the steps from the start of the plan up to the first that
// its ballot does not support."
std::map<PartyName, const Oracle::Seat*> Oracle::backers(const Game& game, std::size_t index) const {
  std::map<PartyName, const Seat*> found;
  for (const auto& [party, vote] : votes_) {
    bool lends = game.state == State::kGathering && borrows(game.plan);
    for (std::size_t i = 0; i <= index; ++i) lends = lends && backs(vote, migration(game.plan.steps[i]));
    if (lends) found[party] = &vote.voter;
  }
  for (const Seat& seat : game.seats) {
    if (seat.standing == Standing::kLive && may_count(game, seat.party, index))
      found[seat.party] = speaker(game, seat.party);
  }
  for (const auto& [party, until] : excused_) found.erase(party);
  return found;
}

std::vector<const Oracle::Seat*> Oracle::backers_on_roster(const Game& game, std::size_t index) const {
  std::vector<const Seat*> seats;
  for (const auto& [party, seat] : backers(game, index)) {
    if (game.effective.roster.empty() || game.effective.roster.contains(party)) seats.push_back(seat);
  }
  return seats;
}

// Whether `parties` "meet the round's quorum, and also the effective quorum that each lent ballot asked for".
bool Oracle::suffice(const Game& game, std::size_t index, const std::set<PartyName>& parties) const {
  const auto meet = [&](const Quorum& quorum) {
    return parties.size() >= quorum.parties && std::ranges::includes(parties, quorum.roster);
  };
  for (const auto& [party, seat] : backers(game, index)) {
    if (speaker(game, party) == nullptr && !meet(effective(votes_.at(party).asked))) return false;
  }
  return game.effective.parties > 0 && meet(game.effective);
}

std::size_t Oracle::steps_voted(const Game& game) const {
  std::size_t index = 0;
  for (; index < game.plan.steps.size(); ++index) {
    std::set<PartyName> parties;
    for (const auto& [party, seat] : backers(game, index)) parties.insert(party);
    if (!suffice(game, index, parties)) break;
  }
  return index;
}

// The earliest time at which the parties that count for the step now were enough; the last arrival if they are not.
Oracle::Decided Oracle::quorum_since(const Game& game, std::size_t index) const {
  const Migration one = migration(game.plan.steps[index]);
  std::map<Instant, std::set<PartyName>> arrivals;
  std::set<Instant> of_votes;
  for (const auto& [party, seat] : backers(game, index)) {
    Instant since = seat->votes_since == Instant{} ? seat->came : seat->votes_since;
    const bool has_ballot = borrows(game.plan) && votes_.contains(party) && backs(votes_.at(party), one);
    if (has_ballot) since = std::min(since, backed_since(votes_.at(party), one));
    if (has_ballot && pipelines_.contains(party)) since = backed_since(votes_.at(party), one);
    if (has_ballot || seat->vote_until != Instant{}) of_votes.insert(since);
    arrivals[since].insert(party);
  }
  std::set<PartyName> arrived;
  for (const auto& [since, parties] : arrivals) {
    arrived.insert(parties.begin(), parties.end());
    if (suffice(game, index, arrived)) return {since, of_votes.contains(since)};
  }
  const Instant last = arrivals.empty() ? now_ : arrivals.rbegin()->first;
  return {last, of_votes.contains(last)};
}

std::string Oracle::releases_picture() const {
  std::ostringstream out;
  const auto draw = [&](const Contents& contents) {
    out << " floor " << contents.floor << " lists";
    for (const auto& [id, checksum] : contents.listed) out << ' ' << id << ':' << checksum;
  };
  out << (knows_history_ ? "\nhistory" : "\nno history");
  for (const auto& [id, checksum] : applied_) out << ' ' << id << ':' << checksum;
  for (const auto& [name, release] : releases_) {
    out << "\nrelease " << name.value << (release.exact ? " exact" : " partial") << " redefined "
        << release.redefined.ms;
    draw(release.contents);
  }
  for (const auto& [party, vote] : votes_) {
    out << "\nballot " << party.value << ' ' << vote.voter.release.value << " of " << plain(vote.asked) << " until "
        << vote.voter.vote_until.ms;
    draw(vote.contents);
    for (const auto& [one, stage] : stages_) {
      if (backs(vote, one)) out << " supports " << one.first << ':' << one.second << '@' << backed_since(vote, one).ms;
    }
    for (const IncarnationId& who : vote.casters) out << " cast " << who.value;
    for (const IncarnationId& who : vote.replaced) out << " replaced " << who.value;
  }
  return out.str();
}

}  // namespace syzygy::round
