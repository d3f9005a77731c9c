// native_runner.h - the Runner of `syzygy migrate`, which applies SQL migrations itself.
//
// It connects the round's session, the applier and the reporter. The decisions are in applier/election.h. One runner
// serves every session of a process, and belongs to the calling thread.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "applier/election.h"
#include "workflow/context.h"
#include "workflow/daemon/activity_reporter.h"
#include "workflow/pending/migrations.h"
#include "workflow/run/driver.h"
#include "workflow/run/usage_veto.h"

namespace syzygy::workflow {

class NativeRunner : public Runner {
 public:
  // The references must outlive it.
  NativeRunner(const Context& context, const MigrateOptions& args, InstanceRelay& relay, Migrations migrations);

  [[nodiscard]] const MigrateOptions& args() const { return args_; }

  Migrations& migrations() { return migrations_; }
  UsageVeto& veto() { return veto_; }
  // Call it for each session, before drive().
  void attach(Session& session) { session_ = &session; }

  Result<Pending> read_pending(ReadCause cause) override;
  std::optional<Error> joined() override;
  Claimed claim(const happening::Elected& elected) override;
  [[nodiscard]] std::optional<Error> disqualification() const override { return disqualification_; }
  bool withdraws() override { return veto_.withdraws() || defers_for_running_release(); }
  RunEnd run(const v1::Round& round, Token token, std::size_t from_step) override;
  InstanceRelay& relay() override { return relay_; }

  // Whether a plan that another party has applied is visible in this process's database.
  Result<Arrival> check_arrival(const v1::Plan& plan);

  // Whether the plan is a first deployment that has both stages. REQUIRES: read_pending() was called.
  [[nodiscard]] bool is_first_deployment() const { return first_deployment_; }
  // Whether the directory lacked an applied migration that might break it, at the last read_pending().
  [[nodiscard]] bool may_be_rollback() const { return may_be_rollback_; }
  // Whether the last session was left in order to join with a shorter first deployment. True only once for each.
  bool take_shortened() { return std::exchange(shortened_, false); }

  // For a process that applies without voting. It then sends no manifest, and applies only while `region` has the vote
  // that is shown here.
  void rely_on(v1::Region region) { relied_on_ = std::move(region); }

  // The deferred migration that the plan was refused for, and that the error advises applying first; empty if none.
  [[nodiscard]] const std::string& needed_first() const { return needed_first_; }
  // That error again, with other flags in the command that it suggests. nullopt if it no longer occurs.
  std::optional<std::string> refusal_with(const migration::CommandFlags& flags);

  // Completes the result of a session with what happened in the earlier rounds of this process.
  void explain(Ended& ended) const;
  // Turns a success into a failure if a --replica does not catch up.
  void await_replicas(Ended& ended);

 private:
  bool defers_for_running_release();
  Result<void> admit(const CurrentPlan& current);
  Pending to_pending(const CurrentPlan& current, const db::Identity& identity);
  applier::ClaimResult claim_fence(const happening::Elected& elected);
  Claimed confirm(const happening::Elected& elected, const Plan& plan, const applier::Claimed& claim);
  [[nodiscard]] applier::RunRequest run_request(const v1::Round& round, const Plan& plan, Token token,
                                                std::size_t from_step) const;
  [[nodiscard]] std::size_t applied_before(const Ended& ended) const;
  void explain_visit(Ended& ended, std::size_t earlier) const;
  void report(const std::string& step, std::size_t index, const applier::Progress& progress);
  void explain_blocker(int holder);
  [[nodiscard]] Plan plan_of(const v1::Plan& plan) const;

  const Context& context_;
  const MigrateOptions& args_;
  InstanceRelay& relay_;
  Migrations migrations_;
  UsageVeto veto_;
  ActivityReporter activity_;
  Session* session_ = nullptr;
  std::optional<v1::Region> relied_on_;
  std::string lacked_;  // the last step of a first deployment that the gate held for a running release
  bool shortened_ = false;

  // From reading what is pending.
  bool admitted_ = false;  // by admit_release()
  bool named_ = false;     // the fence row already has the target's name
  bool first_deployment_ = false;
  bool may_be_rollback_ = false;
  std::string deferred_;  // see deferred_text()
  std::string needed_first_;

  // From the last claim.
  bool fenced_ = true;
  bool empty_database_ = false;
  bool has_clients_ = false;  // see reporting_observer()
  std::vector<migration::PlannedStep> steps_;
  std::set<std::string> new_relations_;
  std::set<StepId> allow_filtered_rows_;
  std::map<StepId, applier::KeepOptions> keep_;
  std::optional<Error> disqualification_;

  // From the runs.
  applier::AppliedTally applied_;
  Token completed_under_;    // of the last run that this process completed; 0: none
  bool ran_prefix_ = false;  // the last run left steps pending
  bool blocked_ = false;     // the last progress was kBlocked
  int holder_reported_ = 0;
};

}  // namespace syzygy::workflow
