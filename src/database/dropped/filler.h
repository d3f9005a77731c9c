// filler.h - runs a restore's statement over the pages of its copy, in batches, and keeps its position in the copy.
#pragma once

#include <functional>
#include <string>

#include "dropped/description.h"
#include "dropped/restore.h"

namespace syzygy::dropped {

struct FillWork {
  std::string statement;  // ends in a WHERE clause, to which a range of `kept` is added
  bool is_in_use = true;  // the application uses the table, so a batch must be short
  bool skips_triggers = false;
};

class Filler {
 public:
  using Work = std::function<db::Sql<void>()>;

  // `wanted` says what is restored, and where. `session` must outlive it.
  Filler(CopySession& session, Copy copy, RestoreMark wanted);

  // Whether an earlier run has begun the same restore.
  [[nodiscard]] bool can_resume() const;
  // A condition on `kept`: the rows that no batch has covered.
  [[nodiscard]] std::string remaining() const;

  // In one transaction: gives up any unfinished restore, calls `create`, and starts at the first page.
  Result<void> start(const Work& create);
  // REQUIRES: start(), or can_resume().
  Result<void> fill(const FillWork& work, const RestoreObserver& observer);
  // In one transaction: calls `publish`, and records that the restore is complete.
  Result<void> finish(const Work& publish);

 private:
  Result<void> advance(std::string_view doing, const std::optional<RestoreMark>& mark, const Work& work);

  CopySession& session_;
  Copy copy_;  // with the mark that the database has
  RestoreMark wanted_;
};

}  // namespace syzygy::dropped
