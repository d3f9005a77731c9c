// keeping.h - db/keeping.h for PostgreSQL.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "db/keeping.h"
#include "db/options.h"

namespace syzygy::db {

class PostgresKeeping final : public Keeping {
 public:
  PostgresKeeping(Connection& db, const TargetOptions& options) : db_(db), options_(options) {}

  [[nodiscard]] bool had_copies() const override { return had_copies_; }
  Sql<void> prepare() override;
  Sql<CopyPlan> plan_copies(const std::vector<Loss>& losses, bool runs_code, const std::string& unkept) override;
  Sql<std::optional<TakenCopy>> take_copy(const PlannedCopy& copy, const Step& step,
                                          const RunOptions& options) override;
  void note_copy() override { had_copies_ = true; }
  Sql<void> remove_unused_copies() override;
  [[nodiscard]] Query are_whole(const std::vector<TakenCopy>& copies) const override;
  Sql<void> watch_losses() override;
  Sql<void> check_losses(const std::string& covered) override;

  // Call for each new session.
  void on_connected(bool has_copies) { had_copies_ = has_copies; }

 private:
  Connection& db_;
  const TargetOptions& options_;
  bool had_copies_ = false;
};

// Deferred. Sets the request of the blocks of the shared SQL that follow in this transaction.
Sql<void> set_request(Connection& db, const std::string& json);
// The request that names an application.
std::string request_of(const std::string& application);
// The DO statement of such a block, and a query for its result.
std::string shared_block(const std::string& name);
inline constexpr const char* kBlockResultQuery = "select pg_catalog.current_setting('syzygy.result')";

}  // namespace syzygy::db
