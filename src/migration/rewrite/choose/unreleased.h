// unreleased.h - what a branch's earlier migrations create before the deployment, and no running code can have used.
//
// That excludes whatever they fill from other rows, name in a routine, or need again after the deployment. Pure;
// PostgreSQL only.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <span>
#include <string>

#include "migration/rewrite/choose/early_fills.h"
#include "migration/source/source.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

struct Unreleased {
  struct Addition {
    std::string name;
    std::size_t distance = 0;  // of the migration that creates it; 1 is the previous one
    bool is_null = false;      // it is a column that has no value in any row
  };

  std::map<std::string, Addition> additions = {};  // objects, and columns of other tables, by apart_key()
  std::set<std::string> paths = {};                // of those migrations
  EarlyFills fills = {};                           // of all migrations of the branch

  // Zero if it may be in use.
  [[nodiscard]] std::size_t distance_to(const ObjectName& object, const std::string& column = {}) const;
  [[nodiscard]] bool is_null(const ObjectName& table, const std::string& column) const;
  // Notes what the statement renames or fills.
  void follow(const std::string& statement, const Analysis& analysis, const Schema& before);
};

template <class State>
class Checkpoints;

// The last `count` of the migrations are not released. `released` spares further calls the replay of the others.
Unreleased find_unreleased(std::span<const Migration> earlier, std::size_t count, const StageRules& stages,
                           Checkpoints<Schema>& released);

// For StepsBinding::companions: of the texts of those migrations, and of what they leave unused.
std::string digest_of_unreleased(std::span<const Migration> earlier, std::size_t count, const StageRules& stages,
                                 Checkpoints<Schema>& released);

}  // namespace syzygy::migration
