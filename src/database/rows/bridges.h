// bridges.h - the helper columns that pending files of `split` add, and keep equal to what a statement would compute.
//
// Their backfill and verification stand for the original statement, and demand nothing else of the rows. A helper that
// exists already is an ordinary column.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"
#include "rows/tables.h"

namespace syzygy::rows {

struct PendingBridge {
  enum class Kind : std::uint8_t { kConversion, kRename, kFill };

  Kind kind = Kind::kConversion;
  migration::ObjectName table;
  std::string helper;
  std::string column;  // that it copies, or whose state it holds
  std::string type;    // of the helper, with its collation; SQL
};

class PendingBridges {
 public:
  explicit PendingBridges(Tables& tables) : tables_(tables) {}

  // The statements that a block of `split` runs, other than those about its triggers. Notes a bridge that it installs.
  std::vector<std::string> open_block(std::string_view block, const migration::Analysis& analysis);
  // The bridge whose helper the SQL names; nullptr if there is none.
  [[nodiscard]] const PendingBridge* named_in(const migration::ObjectName& table, std::string_view sql) const;
  // Call after each action. A trigger passes a write to one column on to the other.
  void follow(const migration::Action& action);

 private:
  Tables& tables_;
  std::vector<PendingBridge> all_;
};

}  // namespace syzygy::rows
