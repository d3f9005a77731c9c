// oracle.h - the protocol once more, written from PROTOCOL.md alone, as simply and slowly as can be.
//
// It shares with src/coordinator/round the plain values (round.h, command.h, effect.h) and nothing else: no move table,
// no codec, no events. An Oracle and step() are given the same commands; their replies and pictures must be equal,
// letter by letter. It never forgets a round: one that has retired is only marked so.
//
// oracle.cpp has the rounds, oracle_releases.cpp the release sets and ballots, oracle_gate.cpp the release gate, and
// oracle_terms.cpp what instances do to votes and to reused names.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "round/command.h"
#include "round/effect.h"
#include "round/round.h"

namespace syzygy::round {

class Oracle {
 public:
  explicit Oracle(const Settings& settings) : rules_(settings) {}

  std::vector<Reply> step(std::span<const Command> commands, Instant now);

  // Revisions count events, of which the oracle knows nothing: it is told the newest, and those of outcomes. So is the
  // name of the record's life.
  void hear(Revision newest, const std::map<RoundId, Revision>& outcomes, const std::string& epoch);

  std::string picture() const;

 private:
  struct Seat {
    PartyName party;
    IncarnationId who;
    bool may_apply = true;
    std::size_t has_from = 0;
    std::uint64_t arrival = 0;
    Duration term{0};
    Instant until;
    bool graced = false;
    Instant deadline;
    Instant declined_until;
    Standing standing = Standing::kLive;
    ReleaseName release;
    Instant came;
    Instant vote_until;
    Instant votes_since;
    bool absent = false;
    Duration hold{0};
    bool unattended = false;
    bool accepts_prefix = false;
  };
  struct Right {  // of the elected one
    IncarnationId who;
    Token token;
    bool to_settle = false;
    bool claimed = false;
    bool fenced = false;
    Duration term{0};
    Instant until;
    bool graced = false;
    bool unsure = false;  // a daemon has begun since
    std::size_t from = 0;
  };
  struct Lost {  // the run that reached APPLYING last
    IncarnationId who;
    Token token;
    bool fenced = false;
    bool ended = false;
  };
  struct Game {
    RoundId id;
    std::uint64_t generation = 0;
    Plan plan;
    Quorum asked;
    Quorum effective;
    State state = State::kGathering;
    std::vector<Seat> seats;
    std::optional<IncarnationId> completed_by;
    std::optional<Right> right;
    std::optional<Lost> run;
    std::optional<std::size_t> left_from;
    std::optional<Instant> severed_until;
    std::optional<std::pair<IncarnationId, Token>> resolving;
    Token outcome_token;
    bool outcome_in_target = false;
    std::size_t steps_done = 0;
    Revision outcome_revision;
    std::set<PartyName> heard;
    Instant lingers_until;
    bool retired = false;
    std::set<ReleaseName> tolerates;
    bool let_pass = false;
    std::size_t prefix = 0;
    std::size_t reported_step = 0;
  };
  struct Instance {
    PartyName party;
    ReleaseName release;
    Instant started;
    Instant until;
    std::optional<Instant> silent_since;
    bool held_back = false;
  };
  using Migration = std::pair<std::string, std::string>;  // ID and checksum. The stories' IDs are ordered as text
  struct Contents {
    std::set<Migration> listed;
    std::string floor;

    friend bool operator==(const Contents&, const Contents&) = default;
  };
  struct KnownRelease {
    Contents contents;
    bool exact = false;
    Instant redefined;

    friend bool operator==(const KnownRelease&, const KnownRelease&) = default;
  };
  struct LastVote {
    Seat voter;
    Contents contents;
    Quorum asked;
    std::map<Migration, Instant> since;
    std::vector<IncarnationId> casters;
    std::vector<IncarnationId> replaced;
    std::optional<Instant> deployed = {};
    bool renews = false;
  };
  struct Ended {  // the last instance of a name in a party
    ReleaseName name;
    Instant started;
    Instant at;
    ReleaseName vote_release = {};  // of the vote that it outlasted
    Contents voted = {};
  };
  struct Pipeline {  // of a party that has voted with --deployed
    Instant vote_until;
    std::map<ReleaseName, Ended> alone;
  };
  struct Era {  // of a name that has been redefined since
    Contents contents;
    Instant from;
    Instant until;
  };
  using Change = std::pair<Direction, Migration>;
  struct Permit {  // an operator's statement about gated steps
    Instant given;
    std::set<Change> steps;
    bool all_steps = false;
    std::set<std::string> instances = {};
    std::set<PartyName> parties = {};
  };
  struct Obstacles {  // of one step at the gate
    bool lasting = false;
    std::optional<Instant> hold_ends;
    bool new_store = false;
  };
  struct Remembered {
    std::uint64_t sequence = 0;
    std::string body;
    Reply reply;
    Instant until;
  };

  static Reply say(Verdict verdict, const std::optional<RoundId>& round = std::nullopt);
  static Reply no(const char* reason);
  static std::string plain(const Quorum& quorum);
  static bool over(const Game& game);
  static bool holds(const Game& game);
  bool able(const Seat& seat) const;
  Game* find(const RoundId& id);
  Game* holder();
  Quorum effective(const Quorum& asked) const;
  std::set<PartyName> counted(const Game& game) const;
  bool complete(const Game& game) const;
  std::set<RoundId> at_odds(const Game& game) const;

  void finish(Game& game, State state);
  void tell(Game& game, State state, Token token, bool in_target, std::size_t steps_done = 0);
  void stop(Game& game, std::size_t steps_done);
  void supersede_sharing(const std::vector<Step>& applied);
  void lose_applier(Game& game);
  void see_token(Token token);
  void look_back(const Command& command);
  void begin_again();
  void pause_for_loss();
  void suppose_a_run(Game& game);
  void bring_back(const RememberedRound& seen);
  void see_row(Token row, Token known);
  bool quiet() const { return quiet_since_.has_value() || now_ < rules_.quiet_until; }
  void requorum();
  void pass_time();
  void give_grace(const Grace& grace);
  static bool waits(const Seat& seat) { return seat.standing == Standing::kLive && !seat.absent; }
  static const Seat* speaker(const Game& game, const PartyName& party);
  static void unvote(Seat& seat);
  Instant vote_anew(const Game& in, const Seat& now);
  Reply stay_or_go(Game& game, Seat& seat);
  Reply vote_with(const Join& join, const Contents& contents, Reply reply);
  void go(Seat& seat) const;
  void gather_for_votes();

  static Migration migration(const Step& step);
  static bool before_deploy(const Join& join);
  void keep_newest(std::vector<IncarnationId>& list, const IncarnationId& who) const;
  static bool reverts(const Plan& plan);
  static bool borrows(const Plan& plan);
  bool has(const Contents& contents, const Migration& wanted) const;
  bool has_all(const Contents& whole, const Contents& part) const;
  bool has_applied(const Contents& contents, const std::string& id) const;
  Contents learn_contents(const ReleaseName& name, const std::optional<Manifest>& manifest, const Plan* plan);
  Contents learn_contents(const Join& join, bool waits);
  Contents retained_of(const LastVote& vote, const Contents& shipped) const;
  bool narrow(const Join& join, const Contents& shipped);
  bool takes_an_id(const Join& join) const;
  bool is_replaced(const Join& join) const;
  bool runs_early(const Join& join) const;
  void see_callers(const Join& join, bool waits);
  void see_stages(const Join& join);
  void define(const ReleaseName& name, const Contents& contents, bool exact);
  void forget_unused(const Contents& newest);
  void mark(const Migration& one, bool applied);
  void see_step(const Step& step);
  void see_history(const std::vector<ListedStep>& applied);
  void see_history(const Join& join);
  void see_outcome(const Game& game, std::size_t steps_done);
  bool was_for(const LastVote& vote, const Migration& one) const;
  bool backs(const LastVote& vote, const Migration& one) const;
  static Instant backed_since(const LastVote& vote, const Migration& one);
  bool cast(const Seat& voter, const Contents& contents, const Quorum& asked, bool deployed = false,
            bool renews = false);
  void annul(LastVote& vote) const;
  void annul_all();
  void revoke(LastVote& vote);
  void drop_vote();
  void dismiss(const LastVote& vote);
  bool is_applied(const std::string& id) const;
  bool pending(const Migration& one) const;
  bool votes_apart(const Game& game, const Join& join) const;
  std::map<PartyName, const Seat*> backers(const Game& game, std::size_t index) const;
  std::vector<const Seat*> backers_on_roster(const Game& game, std::size_t index) const;
  bool suffice(const Game& game, std::size_t index, const std::set<PartyName>& parties) const;
  std::size_t steps_voted(const Game& game) const;
  struct Decided {
    Instant at;
    bool by_vote = false;
  };
  Decided quorum_since(const Game& game, std::size_t index) const;
  std::string releases_picture() const;

  static Change change(const Step& step);
  static bool gated(const Plan& plan, const Step& step);
  static bool gated(const Plan& plan);
  static std::size_t usable(const Plan& plan, std::size_t length);
  std::set<ReleaseName> named(const Game& game) const;
  ReleaseName true_release(const Instance& instance) const;
  bool harms(const Plan& plan, const Step& step, const std::set<ReleaseName>& names, const ReleaseName& release) const;
  Obstacles obstacles(const Game& game, std::size_t index) const;
  std::size_t steps_passing(const Game& game, std::size_t from = 0) const;
  Instant held_until(const Game& game) const;
  void seal(Game& game);
  void gone(const std::string& instance);
  void pass_time_at_gate();
  void use_permits(const Step& step);
  Permit permit_for_waiting() const;
  void open_gate();
  void declare_compatible(const SetGate& set);
  std::string gate_picture() const;

  ReleaseName release_then(const ReleaseName& name, Instant started) const;
  void end_era(const ReleaseName& name);
  void restore_names();
  void remember_end(const Instance& instance, bool overridden);
  void renew(const Instance& instance);
  std::optional<bool> ships(const Game& game, std::size_t index, const ReleaseName& release) const;
  bool suspended(const Game& game, std::size_t index, const Seat& seat) const;
  bool may_hold(const Game& game) const;
  bool has_its_votes(const Game& game, std::size_t index) const;
  std::set<Change> lacking_votes() const;
  void note_quorums(const std::set<Change>& lacked);

  static bool after_deploy(const Join& join);
  bool adds_nothing(const Join& join) const;
  Instant vote_ends(const Join& join) const;
  bool may_count(const Game& game, const PartyName& party, std::size_t index) const;
  bool may_be_elected(const Game& game, const PartyName& party) const;
  void see_pipeline(const Join& join);
  void forget_pipeline(const PartyName& party);
  bool amend(const Join& join, const Seat& voter, const Contents& shipped, const Quorum& asked);
  void expire_vote_at(LastVote& vote, Instant until);
  const Contents* contents_then(const ReleaseName& name, Instant started) const;
  void see_who_is_alone(const PartyName& party);
  bool ran_alone(const Game& game, std::size_t index, const PartyName& party) const;

  void elect();
  void go_on(Game& game);
  void give(Game& game, const Seat& seat, bool to_settle);

  Reply execute(const Command& command);
  Reply run(const Join& join);
  Reply run(const Renew& renew);
  Reply run(const Confirm& confirm);
  Reply run(const BeginStep& begin);
  Reply run(const Progressed& progressed);
  Reply run(const Report& report);
  Reply run(const Leave& leave);
  Reply run(const SeverRound& sever);
  Reply run(const ResolveBegin& begin);
  Reply run(const ResolveFinish& finish);
  Reply run(const SetTarget& set);
  Reply run(const Vote& vote);
  Reply run(const Attend& attend);
  Reply run(const SetGate& set);
  Reply run(const RegisterRelease& registered);
  Reply run(const RejectedReport& report);
  Reply run(const Tick&) { return {}; }
  Reply run(const Grace&) { return {}; }
  Reply run(const Remind&) { return {}; }

  std::optional<Reply> learn(const Join& join);
  bool took_its_place(const Join& join) const;
  void be_in(const Binding& binding);
  bool no_news(const Game& game, const Join& join);
  static bool read_before(const Snapshot& snapshot, const Game& game);
  Reply visit(const Join& join);
  Reply route(const Join& join);
  Reply sit_down(Game& game, const Join& join, std::size_t has_from);
  Seat new_seat(const Join& join, std::size_t has_from, std::uint64_t arrival) const;
  std::optional<std::size_t> fits(const Game& game, const Join& join) const;
  std::optional<Reply> disagree(const Game& game, const Join& join) const;
  Reply compare(Game& game, const Confirm& confirm);
  void stand_back(const IncarnationId& who);
  Reply take_up(Game& game, const Confirm& confirm, std::size_t from);
  Reply start(Game& game, const Confirm& confirm, std::size_t from);

  Settings rules_;
  Instant now_;
  Token token_;
  Revision revision_;
  std::uint64_t arrivals_ = 0;
  std::vector<Game> games_;
  std::vector<Seat> guests_;
  std::optional<Quorum> pin_;
  std::map<PartyName, Instant> excused_;
  std::map<PartyName, std::uint32_t> callers_;  // with the last quorum above 1 that each asked for
  Token asking_;                                // of the last run that was allowed a step
  std::size_t allowed_ = 0;                     // that step
  std::optional<Binding> binding_;
  std::set<std::string> lost_databases_;  // another took their place
  std::map<PlanStage, Plan> opaque_done_;
  std::map<IncarnationId, Remembered> remembered_;
  std::string boot_;
  std::string epoch_;
  std::set<std::string> lives_;  // that were over before, or are being looked back at
  std::optional<Instant> quiet_since_;
  std::set<RoundId> given_up_;  // in this step
  std::vector<RoundId> ended_;  // likewise
  GateMode mode_ = GateMode::kEnforce;
  std::map<std::string, Instance> instances_;
  std::set<PartyName> reporters_;
  std::map<PartyName, Instant> exempt_;
  std::map<ReleaseName, Instant> gone_;
  Instant unsure_until_;
  bool paused_ = false;
  bool paused_by_revert_ = false;
  bool paused_by_loss_ = false;
  std::optional<Permit> opened_;
  std::optional<Permit> unreported_;
  std::map<std::string, Permit> compatible_;
  std::map<PartyName, Instant> rejected_;
  Instant rejections_ended_;
  Duration expire_after_{0};
  Instant expiry_from_;
  bool archived_ = false;
  std::map<ReleaseName, KnownRelease> releases_;
  std::map<PartyName, LastVote> votes_;
  std::map<Migration, Stage> stages_;  // of every migration that is known
  std::set<Migration> applied_;
  std::map<Migration, std::uint64_t> changed_;  // the arrival after which it was last applied or reverted
  bool knows_history_ = false;
  std::map<PartyName, std::vector<Ended>> ended_in_;  // in the order of their ends
  std::map<ReleaseName, std::vector<Era>> eras_;
  std::map<ReleaseName, Contents> originals_;
  std::map<PartyName, Pipeline> pipelines_;
  std::map<std::pair<PartyName, ReleaseName>, std::set<Migration>> deferred_;
  std::map<Change, Instant> completed_;  // when the quorum became complete, where the arrivals do not show it
};

// What the oracle's picture must be equal to.
std::string picture(const Record& record);
std::string picture(const Reply& reply);

}  // namespace syzygy::round
