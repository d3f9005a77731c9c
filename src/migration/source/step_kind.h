// step_kind.h - the kinds of step that `split` writes. The kind tells the applier how to run a step, how to resume it,
// and what a failed attempt can leave behind.
//
// Steps files store these names: add a kind, never rename one.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace syzygy::migration {

// Settings may surround the statements of any kind. Only kTransaction runs in a transaction.
enum class StepKind : std::uint8_t {
  kTransaction,
  kCreateIndex,    // one CREATE INDEX, CONCURRENTLY or on a partitioned table; a failure leaves an invalid index
  kDropIndex,      // one DROP INDEX CONCURRENTLY
  kBackfill,       // one backfill_sql(), which commits batch by batch
  kVerify,         // one validation_sql(), which drops its CHECK again if a row violates it
  kMaintenance,    // ANALYZE, or VALIDATE CONSTRAINT of what the rows are known to satisfy; can be rerun
  kNoTransaction,  // any other statements that each commit by themselves
  kBatches,        // one UPDATE or DELETE of the author's, with -- syzygy:backfill locked
  kVerifyKey,      // as kVerify, for a foreign key; split writes it only to keep the steps of an existing file
  kAddKey,         // as kVerifyKey, but it replaces no constraint, so it waits for no reader
};

inline constexpr std::array<std::string_view, 10> kStepKindNames = {
    "transaction", "create-index",   "drop-index", "backfill",   "verify",
    "maintenance", "no-transaction", "batches",    "verify-key", "add-key"};

constexpr bool verifies(StepKind kind) {
  return kind == StepKind::kVerify || kind == StepKind::kVerifyKey || kind == StepKind::kAddKey;
}

constexpr std::string_view to_string(StepKind kind) { return kStepKindNames.at(static_cast<std::size_t>(kind)); }

// Nullopt for a name that only a later version knows.
constexpr std::optional<StepKind> step_kind_named(std::string_view name) {
  for (std::size_t i = 0; i < kStepKindNames.size(); ++i) {
    if (kStepKindNames.at(i) == name) return static_cast<StepKind>(i);
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
