// keeping.h - copies of the data that a step destroys (docs/dropped.md). A capability as in capabilities.h.
//
// The shared SQL (shared_sql.h) decides what to copy and how. Except where noted, each call needs a
// transaction that has begun with prepare().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/plan.h"
#include "db/connection.h"
#include "migration/sql/object_name.h"

namespace syzygy::db {

inline constexpr std::string_view kDroppedSchema = "syzygy_dropped";

// What the text of a step does to an object, under the name that the object had before the step.
struct Loss {
  enum class Kind : std::uint8_t {
    kDrop,
    kTruncate,
    kConvert,
    kRewrite,  // new storage with the same values
    kRekey,    // `part` is updated or is a dropped constraint, so it may no longer identify a row
    kMove,     // an earlier step has verified that the column `into` has the values of `part`
  };
  Kind kind = Kind::kDrop;
  migration::ObjectName object;
  std::optional<std::vector<std::string>> search_path = std::nullopt;  // nullopt: the session's own
  std::string part = {};                                               // a column, or a constraint
  std::vector<std::string> casts = {};  // kConvert: the types in order; empty if the values are computed
  bool only = false;
  bool cascade = false;
  // kMove: as in migration::MovedColumn.
  std::string into = {};
  std::string value = {};
  std::string reverse = {};
  bool is_cast = false;

  friend auto operator<=>(const Loss&, const Loss&) = default;
};

struct PlannedCopy {
  enum class Obstacle : std::uint8_t { kNone, kPrivilege, kRowSecurity, kSchema };

  std::vector<std::string> objects;  // "users.fax"; several if a table without a key loses several columns
  std::uint64_t bytes = 0;           // an estimate
  Obstacle obstacle = Obstacle::kNone;
  std::string remedy;   // the SQL that removes the obstacle
  std::string request;  // for take_copy()
};

struct CopyPlan {
  std::vector<PlannedCopy> copies;
  std::string covered = "{}";           // for check_losses()
  std::vector<std::string> undeclared;  // the tables and columns in `unkept`, unless they are discarded
};

struct TakenCopy {
  std::string name;  // as SQL
  std::uint64_t rows = 0;
  std::string expires;
};

class Keeping {
 public:
  virtual ~Keeping() = default;

  // Whether the database had the schema of the copies when this session began, or note_copy() was called since. Needs
  // no transaction or round trip.
  [[nodiscard]] virtual bool had_copies() const = 0;
  virtual void note_copy() = 0;

  // Deferred. Replaces the search path until the transaction ends.
  virtual Sql<void> prepare() = 0;
  // Only reads. `unkept` is empty, or SqlError::unkept of an earlier attempt at the step. `runs_code`: the step
  // may do more than its text shows.
  virtual Sql<CopyPlan> plan_copies(const std::vector<Loss>& losses, bool runs_code, const std::string& unkept) = 0;
  // Blocks no query. nullopt: there is no value to keep. ErrorClass::kCopyTooLarge if it would exceed its limit.
  virtual Sql<std::optional<TakenCopy>> take_copy(const PlannedCopy& copy, const Step& step,
                                                  const RunOptions& options) = 0;
  // Deferred. Removes the application's copies whose original is untouched, and revokes the others from the roles that
  // can no longer read their sources. REQUIRES: the fence.
  virtual Sql<void> remove_unused_copies() = 0;

  // ---- in the step's own transaction, without prepare()
  // A condition: no crash, failover or operator has removed one of them.
  [[nodiscard]] virtual Query are_whole(const std::vector<TakenCopy>& copies) const = 0;
  // Deferred, before and after the step's statements. The second fails with SqlError::unkept if they have destroyed
  // more than CopyPlan::covered.
  virtual Sql<void> watch_losses() = 0;
  virtual Sql<void> check_losses(const std::string& covered) = 0;
};

}  // namespace syzygy::db
