// split_support.h - db/split_support.h for PostgreSQL.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "db/postgres/legacy_swap.h"
#include "db/postgres/partition_indexes.h"
#include "db/split_support.h"

namespace syzygy::db {

class PostgresSplitSupport final : public SplitSupport {
 public:
  explicit PostgresSplitSupport(Connection& db) : db_(db) {}

  Sql<TableLayout> read_layout(const std::string& table) override;
  Sql<migration::FillStatement> choose_fill(const migration::Backfill& backfill) override;
  Sql<SideEffects> read_side_effects(const migration::Backfill& backfill, bool skips_triggers) override;
  Sql<bool> holds_data(const migration::ObjectName& table, const std::string& column) override;
  Sql<std::string> grant_to_skip_triggers() override;
  Sql<void> skip_triggers(bool skip) override;
  [[nodiscard]] std::string in_pages(const TableLayout& layout, std::uint64_t from, std::uint64_t end) const override;
  Sql<migration::Validation> verification_for(const migration::LegacySwap& swap, std::size_t index) override {
    return swap_verification(db_, swap, index);
  }
  Sql<std::optional<IndexState>> index_state(const migration::ObjectName& index) override;
  Sql<std::vector<PartitionIndex>> partition_indexes(const migration::Action& create) override {
    return read_partition_indexes(db_, create);
  }

 private:
  Connection& db_;
};

}  // namespace syzygy::db
