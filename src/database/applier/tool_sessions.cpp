#include "applier/tool_sessions.h"

#include <chrono>
#include <utility>

namespace syzygy::applier {

Result<std::vector<std::pair<std::string, std::string>>> ToolSessions::exec_environment(const history::RunInfo& run,
                                                                                        std::string_view pgoptions) {
  SYZYGY_TRY(db_.connect());
  if (db_.sessions() == nullptr) return std::vector<std::pair<std::string, std::string>>{};
  return db_.sessions()->exec_environment(run.grant(), pgoptions);
}

Result<db::SessionsLeft> ToolSessions::sessions_of(const history::RunInfo& run) {
  if (db_.sessions() == nullptr)
    return db::SessionsLeft{false, {}, db_.describe() + " has no server sessions to inspect"};
  return session_.with_retries<db::SessionsLeft>("list the sessions of the wrapped tool", [&] {
    return db_.sessions()->sessions_named(db::session_name(run.round, run.token));
  });
}

Result<db::SessionsLeft> ToolSessions::end_sessions_of(const history::RunInfo& run, Duration wait_max) {
  const db::Deadline deadline(wait_max);
  for (;;) {
    auto left = sessions_of(run);
    if (!left || !left->can_see || left->pids.empty()) return left;
    std::string refused;
    for (const int pid : left->pids) {
      auto signalled = db_.sessions()->terminate(pid);
      // A session that has ended meanwhile is fine; a missing privilege is not.
      if (!signalled && signalled.error().kind == db::SqlError::Kind::kPermissionDenied)
        refused = signalled.error().message;
    }
    if (deadline.over()) {
      left->why = refused.empty() ? "they were terminated, but have not exited yet" : refused;
      return left;
    }
    static_cast<void>(db::pause(std::chrono::milliseconds(50), {}));
  }
}

}  // namespace syzygy::applier
