#include "verify/verify.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "migration/effects/operation_traits.h"
#include "migration/sql/text/keywords.h"
#include "scratch/migrator.h"
#include "verify/checker.h"

namespace syzygy::verify {
namespace {

using workload::WorkloadStatement;

constexpr const char* kHistoryOwner =
    "select rolname from pg_catalog.pg_class c join pg_catalog.pg_roles r on r.oid = c.relowner "
    "where c.oid = pg_catalog.to_regclass('syzygy.history') and not rolsuper";

// The pending steps between two checks of the whole workload.
using Phase = std::span<const migration::PlannedStep>;

struct Culprit {
  const migration::PlannedStep* step = nullptr;
  std::size_t index = 0;
};

// Statements with the same problem, role and tables, which are assumed to have the same cause.
struct Symptom {
  Problem problem;
  Phase phase;
  std::vector<const Recorded*> members = {};  // the first represents them
  std::set<std::string> names = {};           // of the tables that the first may use
  std::optional<Culprit> culprit = {};        // the last statement after which the problem appeared
  bool showing = false;
};

std::set<std::string> names_in(const Recorded& recorded) {
  std::set<std::string> names = recorded.before.plan ? recorded.before.plan->tables : std::set<std::string>{};
  for (std::string& name : migration::names_in(migration::Dialect::kPostgres, recorded.form.text))
    names.insert(std::move(name));
  return names;
}

// False only for a statement that is confined to other tables.
bool may_affect(const migration::Analysis& analysis, const std::set<std::string>& names) {
  return std::ranges::any_of(analysis.actions, [&](const migration::Action& action) {
    if (action.is<migration::op::Session>()) return false;
    const migration::ObjectName& table =
        action.object.kind == migration::ObjectKind::kIndex ? action.on : action.object;
    return table.kind != migration::ObjectKind::kTable || table.name.empty() || action.cascade ||
           has_unknown_effects(action) || names.contains(table.name) || names.contains(new_name_of(action)) ||
           names.contains(action.other.name);
  });
}

// The last statement of the phase, and how many it has.
std::pair<Culprit, std::size_t> last_statement(Phase phase) {
  std::pair<Culprit, std::size_t> last{{}, 0};
  for (const migration::PlannedStep& step : phase) {
    if (!step.statements.empty()) last = {{&step, step.statements.size() - 1}, last.second + step.statements.size()};
  }
  return last;
}

class Verifier {
 public:
  Verifier(scratch::Scratch& scratch, const Steps& steps, const workload::Workload& workload, std::stop_token stop)
      : scratch_(scratch), steps_(steps), workload_(workload), stop_(std::move(stop)) {}

  Result<Verification> run() {
    auto done = build_current_schema();
    if (done) done = record_workload();
    const auto is_post_deploy = [](const migration::PlannedStep& step) {
      return step.step.stage == Stage::kPostDeploy;
    };
    const auto boundary = std::find_if_not(steps_.pending.rbegin(), steps_.pending.rend(), is_post_deploy).base();
    if (done) done = check_phase({steps_.pending.begin(), boundary});
    if (done) done = check_phase({boundary, steps_.pending.end()});
    if (done) result_.skipped = migrator_->skipped();
    if (done) done = find_culprits(false);
    if (done) done = find_culprits(true);  // for an effect that reached a table indirectly
    if (!done) return std::unexpected(done.error());
    list_regressions();
    result_.server_version = scratch_.server_version();
    return std::move(result_);
  }

  // The role that migrates production, if a dump shows it. REQUIRES: run() has succeeded.
  std::optional<std::string> history_owner() {
    const auto owner = scratch::run_script(*database_.session, database_.reset_settings + "; " + kHistoryOwner, stop_);
    return owner && !owner->empty() ? std::optional(owner->front().front()) : std::nullopt;
  }

 private:
  Result<void> build_current_schema() {
    migrator_.reset();
    database_ = {};
    database_ = SYZYGY_TRY(scratch_.create_database());
    migrator_.emplace(database_, stop_);
    Result<void> done;
    if (steps_.dump)
      done = advised(migrator_->load_dump(*steps_.dump),
                     "Use a scratch server with the version and extensions of production");
    for (const migration::PlannedStep& step : steps_.applied) {
      if (done) {
        done = advised(migrator_->apply(step),
                       "If the applied migrations cannot be replayed on an empty database, pass the output of pg_dump "
                       "--schema-only with --schema");
      }
    }
    std::set<std::string> roles;
    for (const WorkloadStatement& statement : workload_.statements) {
      if (done && !statement.role.empty() && roles.insert(statement.role).second) {
        done = migrator_->create_role(statement.role);
      }
    }
    return done;
  }

  static Result<void> advised(Result<void> result, const std::string& advice) {
    if (!result && result.error().reason == "MIGRATION_FAILED") result.error().message += ". " + advice;
    return result;
  }

  Result<void> apply_pending(const migration::PlannedStep& step, const scratch::Migrator::AfterStatement& after = {}) {
    return advised(migrator_->apply(step, after),
                   "Fix the migration, or check that it is not already applied (--from)");
  }

  // Calls `check` for each item, on the schema as it is now.
  template <class Items, class Check>
  Result<void> check_each(Items& items, const Check& check) {
    Checker checker(database_, workload_.search_paths);
    for (auto& item : items) {
      if (stop_.stop_requested()) return scratch::stopped();
      if (checker.failed()) break;
      check(checker, item);
    }
    if (const auto ended = checker.end(); !ended) return scratch::scratch_failure("check the workload", ended.error());
    return {};
  }

  // A role may lack privileges that it has in production, where it owns the tables or got grants by hand. Such
  // statements are checked as the superuser. Any refusal counts, because a schema without USAGE seems not to exist.
  Result<void> record_workload() {
    std::vector<const WorkloadStatement*> statements;
    std::vector<const WorkloadStatement*> denied;
    for (const WorkloadStatement& statement : workload_.statements) statements.push_back(&statement);
    std::ranges::sort(statements, [](const WorkloadStatement* a, const WorkloadStatement* b) {
      return std::tie(a->role, a) < std::tie(b->role, b);
    });
    const auto record = [&](Checker& checker, const WorkloadStatement* statement, bool as_role) {
      if (indexes_.empty()) indexes_ = checker.indexes();
      auto recorded = checker.record(*statement, as_role, steps_.renames);
      if (recorded) {
        if (!as_role && !statement->role.empty()) ++result_.without_privileges;
        if (!recorded->before.plan) ++result_.without_plan;
        recorded_.push_back(std::move(*recorded));
      } else if (as_role) {
        denied.push_back(statement);
      } else {
        result_.unchecked.push_back({statement, std::move(recorded.error().message)});
      }
    };
    auto done = check_each(statements, [&](Checker& checker, const WorkloadStatement* statement) {
      record(checker, statement, !statement->role.empty());
    });
    if (done) {
      done = check_each(
          denied, [&](Checker& checker, const WorkloadStatement* statement) { record(checker, statement, false); });
    }
    std::ranges::sort(result_.unchecked, [](const Unchecked& a, const Unchecked& b) {
      return std::tie(b.statement->calls, a.statement) < std::tie(a.statement->calls, b.statement);
    });
    result_.checked = recorded_.size();
    return done;
  }

  Result<void> check_phase(Phase phase) {
    for (const migration::PlannedStep& step : phase) SYZYGY_TRY(apply_pending(step));
    const auto last = last_statement(phase);
    if (last.second == 0) return {};
    using Key = std::tuple<Problem::Kind, std::string, std::uint32_t, std::string, std::set<std::string>>;
    std::map<Key, std::size_t> known;  // indexes of symptoms_
    return check_each(recorded_, [&](Checker& checker, const Recorded& recorded) {
      if (reported_.contains({&recorded, Problem::Kind::kBroken})) return;
      for (const Problem& problem : checker.recheck(recorded, indexes_)) {
        if (!reported_.emplace(&recorded, problem.kind).second) continue;
        Key key{problem.kind, problem.detail, problem.table, recorded.statement->role,
                recorded.before.plan ? recorded.before.plan->tables : names_in(recorded)};
        const auto [entry, added] = known.try_emplace(std::move(key), symptoms_.size());
        if (added) {
          symptoms_.push_back({.problem = problem, .phase = phase, .names = names_in(recorded)});
          if (last.second == 1) symptoms_.back().culprit = last.first;
        }
        symptoms_[entry->second].members.push_back(&recorded);
      }
    });
  }

  // Applies the pending steps again, and watches the symptoms that have no culprit yet.
  Result<void> find_culprits(bool after_every_statement) {
    std::vector<Symptom*> open;
    for (Symptom& symptom : symptoms_) {
      if (!symptom.culprit) open.push_back(&symptom);
    }
    if (open.empty()) return {};
    SYZYGY_TRY(build_current_schema());
    const migration::PlannedStep* const end = open.back()->phase.data() + open.back()->phase.size();
    for (const migration::PlannedStep& step : Phase(steps_.pending.data(), end)) {
      auto done = apply_pending(step, [&](std::size_t index) {
        std::vector<Symptom*> watched;
        for (Symptom* symptom : open) {
          const bool in_phase = &step >= &symptom->phase.front() && &step <= &symptom->phase.back();
          if (in_phase && (after_every_statement || may_affect(step.analyses[index], symptom->names))) {
            watched.push_back(symptom);
          }
        }
        return watch(watched, {&step, index});
      });
      if (!done) return done;
    }
    return {};
  }

  Result<void> watch(const std::vector<Symptom*>& symptoms, const Culprit& statement) {
    if (symptoms.empty()) return {};
    return check_each(symptoms, [&](Checker& checker, Symptom* symptom) {
      const std::vector<Problem> problems = checker.recheck(*symptom->members.front(), indexes_);
      const bool shows = std::ranges::any_of(problems, [&](const Problem& problem) {
        return problem.kind == symptom->problem.kind && problem.detail == symptom->problem.detail;
      });
      if (shows && !symptom->showing) symptom->culprit = statement;
      symptom->showing = shows;
    });
  }

  void list_regressions() {
    for (const Symptom& symptom : symptoms_) {
      // A message that differs from run to run is never seen again.
      const Culprit culprit = symptom.culprit ? *symptom.culprit : last_statement(symptom.phase).first;
      for (const Recorded* member : symptom.members) {
        result_.regressions.push_back(
            {member->statement, symptom.problem, culprit.step, culprit.index, member->respelled});
      }
    }
    std::ranges::sort(result_.regressions, [](const Regression& a, const Regression& b) {
      return std::tie(a.step, a.index, b.statement->calls, a.statement, a.problem.kind) <
             std::tie(b.step, b.index, a.statement->calls, b.statement, b.problem.kind);
    });
  }

  scratch::Scratch& scratch_;
  const Steps& steps_;
  const workload::Workload& workload_;
  std::stop_token stop_;
  scratch::ScratchDatabase database_;
  std::optional<scratch::Migrator> migrator_;
  IndexDefinitions indexes_;        // of the current schema
  std::vector<Recorded> recorded_;  // grouped by role
  std::set<std::pair<const Recorded*, Problem::Kind>> reported_;
  std::vector<Symptom> symptoms_;  // in the order of their phases
  Verification result_;
};

// What the superuser creates is not accessible to the roles of a dump. The role that really migrates is tried only
// second, because the dump lacks its attributes and memberships, without which its migrations may fail.
Result<Verification> verify_on(scratch::Scratch& scratch, const Steps& steps, const workload::Workload& workload,
                               const std::stop_token& stop) {
  std::optional<Verifier> verifier(std::in_place, scratch, steps, workload, stop);
  auto first = verifier->run();
  const auto is_denied = [](const Regression& regression) { return regression.problem.denied; };
  if (!first || !steps.dump || std::ranges::none_of(first->regressions, is_denied)) return first;
  const std::optional<std::string> owner = verifier->history_owner();
  if (!owner || !scratch.migrate_as(*owner)) return first;
  auto second = verifier.emplace(scratch, steps, workload, stop).run();
  if (!second && second.error().reason == "MIGRATION_FAILED") return first;
  if (second) second->migrated_as = *owner;
  return second;
}

}  // namespace

Result<Verification> verify_workload(const Steps& steps, const workload::Workload& workload,
                                     const scratch::ScratchOptions& options) {
  auto scratch = SYZYGY_TRY(scratch::Scratch::open(options));
  auto verification = verify_on(scratch, steps, workload, options.quit);
  scratch.remove();
  return verification;
}

}  // namespace syzygy::verify
