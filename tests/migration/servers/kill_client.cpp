// kill_client.cpp - an applier of its own process, for kill_test.cpp: SYZYGY_KILL_AT says where it dies.
//
// kill_client URL ACTION: prepares the target and does one thing there, as token 1 of the round "round-1".
#include <cstdio>
#include <string>

#include "tests/migration/servers/suite.h"

int main(int argc, char** argv) {
  using namespace syzygy;
  if (argc != 3) return 2;
  const std::string url = argv[1];
  const std::string action = argv[2];
  auto target = applier::prepared(url);
  if (target == nullptr) return 3;
  const history::RunInfo run = applier::run_info(1, "killed");
  if (action == "adopt") return target->adopt({{StepId{"0001"}, "c"}}, StepId{"0001"}, "anna") ? 0 : 4;
  if (action == "accept") return target->accept(StepId{"0001"}, "new", "anna", "why") ? 0 : 4;
  if (action == "break-glass") {
    applier::BreakGlass request;
    request.incarnation = run.incarnation;
    request.round = run.round;
    return std::holds_alternative<applier::BreakGlassStarted>(target->break_glass_begin(request, {}, {})) ? 0 : 4;
  }
  applier::ClaimRequest request = applier::claim_request(run);
  request.fenced = action != "ended";
  if (!std::holds_alternative<applier::Claimed>(target->claim(request, {}, {}))) return 4;
  if (action == "ended") return *target->mark_ended(run.token, run.incarnation) ? 0 : 4;
  if (action == "settle") return target->settle_begun(run, {}, "looked") ? 0 : 4;
  const migration::Dialect dialect =
      url.starts_with("sqlite:") ? migration::Dialect::kSqlite : migration::Dialect::kPostgres;
  if (action == "down") {
    static_cast<void>(applier::apply(*target, run, applier::step(dialect, "0001", "create table a (id int)"), false));
    const auto down = applier::step(dialect, "0001", "drop table a", {.atomic = false, .direction = Direction::kDown});
    return std::holds_alternative<applier::Applied>(applier::apply(*target, run, down, true)) ? 0 : 4;
  }
  const std::string sql =
      action == "fail" ? "create table a (id int); insert into nowhere values (1)" : "create table a (id int)";
  const applier::ApplyResult result =
      applier::apply(*target, run, applier::step(dialect, "0001", sql, {.atomic = action == "atomic"}), true);
  std::printf("%s\n", applier::text(result).c_str());
  return std::holds_alternative<applier::Applied>(result) ? 0 : 4;
}
