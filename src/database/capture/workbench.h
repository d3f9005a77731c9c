// workbench.h - the scratch database of a capture, and the runs of the tool against it. Belongs to one thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "capture/meaning.h"
#include "capture/tool_process.h"
#include "db/postgres/connect.h"
#include "schema/replay.h"
#include "schema/steps.h"

namespace syzygy::capture {

struct ToolRunResult {
  ToolExit exit;
  Transcript transcript;  // with literals in place of its parameters
};

class Workbench {
 public:
  // `tool` must outlive it. Errors: those of Replay::open().
  static Result<Workbench> open(const Tool& tool, const schema::ReplayOptions& options, Duration time_limit);

  // Replaces the database with one in which the directory is applied and recorded. Errors: those of pending_steps()
  // and Replay.
  Result<void> build(const schema::Directory& directory, const migration::PlanRequest& request);
  // The same without records, for a dump. It fails unless all of its rows can be loaded.
  Result<void> load(migration::PlannedStep dump);
  // Runs a command through a proxy with a new password. Errors: those of Proxy and call_tool(); TOOL_TIMED_OUT;
  // STOPPED.
  Result<ToolRunResult> run(const std::string& command, RowCountFilter filter = {},
                            std::size_t statements_max = kTranscriptStatementsMax);

  // The history table's rows, without the columns that a sequence fills. None if the table does not exist.
  Result<std::vector<migration::ToolRecord>> history_rows();
  // In a session that lasts until the database is replaced. Error: SCRATCH_FAILED.
  Result<db::Rows> query(const std::string& sql, const std::vector<Parameter>& parameters = {});
  Result<schema::Description> describe() { return replay_->describe(); }
  [[nodiscard]] const SystemCatalog& catalog() const { return catalog_; }

 private:
  Workbench(const Tool& tool, std::stop_token quit, Duration time_limit)
      : tool_(tool), quit_(std::move(quit)), time_limit_(time_limit) {}

  Result<void> connect();
  Result<void> read_catalog();
  Result<void> mark_new_roles(const std::string& earlier_oids, const Transcript& transcript);
  void render_parameters(Sent& statement);

  const Tool& tool_;
  std::stop_token quit_;
  Duration time_limit_;
  std::unique_ptr<schema::Replay> replay_;
  db::PostgresConnection connection_;  // of libpq itself, because a session has no binary parameters
  SystemCatalog catalog_;
};

}  // namespace syzygy::capture
