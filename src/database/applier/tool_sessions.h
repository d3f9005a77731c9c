// tool_sessions.h - names, lists and ends the database sessions of a wrapped tool.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "applier/target_session.h"

namespace syzygy::applier {

class ToolSessions {
 public:
  explicit ToolSessions(TargetSession& session) : session_(session) {}

  Result<std::vector<std::pair<std::string, std::string>>> exec_environment(const history::RunInfo& run,
                                                                            std::string_view pgoptions);
  Result<db::SessionsLeft> sessions_of(const history::RunInfo& run);
  Result<db::SessionsLeft> end_sessions_of(const history::RunInfo& run, Duration wait_max);

 private:
  TargetSession& session_;
  db::Driver& db_ = session_.db();
};

}  // namespace syzygy::applier
