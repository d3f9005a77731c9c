// filler.h - runs a restore's statement over the pages of its copy, in batches, and keeps its position in the copy.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "dropped/description.h"
#include "dropped/restore.h"

namespace syzygy::dropped {

struct Pages {
  std::uint64_t first = 0;
  std::uint64_t end = UINT32_MAX;

  // A condition on the table of that alias.
  [[nodiscard]] std::string has_row(std::string_view alias) const;
};

struct FillWork {
  std::function<std::string(Pages)> statement;
  bool is_in_use = true;  // the application uses the table, so a batch must be short
  bool skips_triggers = false;
  bool is_one_batch = false;  // foreign keys are checked at the end of a statement, so the order of its rows is free
};

class Filler {
 public:
  using Work = std::function<db::Sql<void>()>;

  // `wanted` says what is restored, and where. `session` must outlive it.
  Filler(CopySession& session, Copy copy, RestoreMark wanted);

  // Whether an earlier run has begun the same restore.
  [[nodiscard]] bool can_resume() const;
  // The same, also if a dump has moved the rows since, so that it must start at the first page.
  [[nodiscard]] bool has_begun() const;
  // Whether it has come as far as finish(), with or without --into-existing.
  [[nodiscard]] bool is_filled() const;
  // For a destination that has gone since then.
  void forget_filled() { is_forgotten_ = true; }
  // A condition on `kept`: the rows that no batch has covered.
  [[nodiscard]] std::string remaining() const;

  // In one transaction: gives up any unfinished restore, calls `create`, and starts at the first page.
  Result<void> start(const Work& create);
  // REQUIRES: start(), or can_resume().
  Result<void> fill(const FillWork& work, const RestoreObserver& observer, const Work& with_each = {});
  // The same over the pages of a live table, without a position, and once more over all of them. REQUIRES: the
  // statement skips the rows that it has filled.
  Result<void> sweep(const FillWork& work, const std::string& table);
  // In one transaction: calls `publish`, and records that the values are back.
  Result<void> finish(const Work& publish);
  // Ends the restore. Errors: RESTORE_INEFFECTIVE if values differ from the copy's and none is equal.
  Result<void> conclude(const Restored& restored, const RestoreOptions& options);

 private:
  Result<void> advance(std::string_view doing, const std::optional<RestoreMark>& mark, const Work& work,
                       bool is_complete = false);
  db::Sql<void> run_batch(const FillWork& work, Pages pages);
  Result<std::uint64_t> count_pages(const std::string& table);

  CopySession& session_;
  Copy copy_;  // with the mark that the database has
  RestoreMark wanted_;
  bool is_forgotten_ = false;
};

}  // namespace syzygy::dropped
