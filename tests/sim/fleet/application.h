// application.h - the simulated application: its migrations, its releases and its database. Nothing here depends on
// what the daemon believes.
//
// Migrations form one sequence, and a release ships its first `migrations`. Migrations, releases and columns are
// identified by their index.
#pragma once

#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/plan.h"
#include "round/command.h"
#include "tests/sim/random.h"

namespace syzygy::fleet {

inline constexpr std::size_t kMigrationsMax = 256;
using MigrationSet = std::bitset<kMigrationsMax>;
using Columns = std::bitset<kMigrationsMax>;

inline MigrationSet first_migrations(std::size_t count) { return ~(~MigrationSet{} << count); }

struct Migration {
  bool drops = false;  // post-deploy. Otherwise it adds the column, and is pre-deploy
  std::size_t column = 0;
  round::ListedStep listed;
};

struct Release {
  ReleaseName name;
  std::size_t migrations = 0;
  Columns uses;
  bool shares_name = false;  // with a release that ships other migrations
};

// One migration in one direction.
struct Change {
  std::size_t migration = 0;
  Direction direction = Direction::kUp;

  friend bool operator==(const Change&, const Change&) = default;
};
using Changes = std::vector<Change>;

class Application {
 public:
  Application();  // with release 0, whose migrations are applied

  // Returns the new release, which ships at least one migration if it reuses the previous name.
  std::size_t add_release(std::size_t migrations, bool reuses_name, sim::Random& random);

  [[nodiscard]] const Migration& migration(std::size_t index) const { return migrations_[index]; }
  [[nodiscard]] const Release& release(std::size_t index) const { return releases_[index]; }
  [[nodiscard]] std::size_t newest() const { return releases_.size() - 1; }
  // The second service. It has no migrations, and uses only a column that is never dropped.
  [[nodiscard]] const Release& service() const { return service_; }

  [[nodiscard]] bool is_applied(std::size_t migration) const { return applied_[migration]; }
  [[nodiscard]] bool is_done(const Change& change) const;
  [[nodiscard]] bool removes_column(const Change& change) const;
  [[nodiscard]] Changes pending(std::size_t shipped, Stage stage) const;
  [[nodiscard]] Changes to_revert(std::size_t kept) const;
  [[nodiscard]] bool has_columns_of(const Release& release) const { return (release.uses & ~columns_).none(); }
  // Whether a drop is applied that the release does not ship.
  [[nodiscard]] bool has_moved_past(const Release& release) const;
  void apply(const Change& change);

  // The fence row and the newest outcome.
  Token token;
  std::optional<round::TargetOutcome> outcome;

  // The same facts as the clients send them.
  [[nodiscard]] Step step_of(const Change& change) const;
  [[nodiscard]] round::Manifest manifest_of(const Release& release) const;
  [[nodiscard]] round::Snapshot snapshot(const Release& directory, bool lists_history) const;
  // What `exec --plan-hash` is given: releases with the same migrations have the same hash.
  [[nodiscard]] std::string hash_of(const Release& release, PlanStage stage) const;
  // The changes that running the plan makes. For an opaque plan, those that are pending now.
  [[nodiscard]] Changes changes_of(const Plan& plan) const;
  [[nodiscard]] std::string describe(const Changes& changes) const;

 private:
  void add_migration(bool drops, std::size_t column);

  std::vector<Migration> migrations_;
  std::vector<Release> releases_;
  Release service_;
  Columns newest_columns_;
  MigrationSet applied_;
  std::vector<std::size_t> history_;  // in the order of application
  Columns columns_;
};

}  // namespace syzygy::fleet
