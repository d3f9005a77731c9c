// repeat.h - decides which part of a failed step may be run again. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/sha256.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

// BegunStep::ended of a step that was stopped on request at a known statement. It is stored, so it must not change.
inline constexpr std::string_view kResumable = "stopped on request; it can be resumed";

// Transaction control, recognised by the statement's first words.
enum class Bracket : std::uint8_t { kNone, kOpens, kCloses };
Bracket bracket_of(std::string_view statement);

bool builds_concurrently(const migration::PlannedStep& step, std::size_t index);

// True if cancelling the statement outside a transaction leaves nothing behind. A concurrent build leaves an index, and
// a procedure leaves what it has committed.
bool is_one_change(const migration::PlannedStep& step, std::size_t index);
// True if PostgreSQL undoes all of the statement when it fails. REQUIRES: it has not committed by itself.
bool fails_whole(const migration::PlannedStep& step, std::size_t index);

// Whether the statement can commit a part of its work: a DO block, a procedure, or SQL that could not be parsed.
// kLikely: it mentions COMMIT or ROLLBACK, or calls a procedure.
enum class Commits : std::uint8_t { kNever, kPerhaps, kLikely };
Commits commits_itself(const migration::PlannedStep& step, std::size_t index);

// True if a failure leaves an INVALID index with a generated name, so that each attempt would leave another.
bool leaves_unnamed_index(const migration::PlannedStep& step, std::size_t index);

// The position of the statement, if `split` wrote the step, and its work is the build or the drop of one
// named index. The catalog shows how far that has come, and what follows can be rerun, so its outcome is never unknown.
std::optional<std::size_t> resumable_index(const migration::PlannedStep& step);
// The BegunStep::reached of such a step once its statement is about to do the work: an index that is valid or gone from
// then on is the step's doing. It is stored, so it must not change.
inline constexpr std::string_view kIndexBegun = "index ";
std::string index_begun(const migration::PlannedStep& step);
// Likewise, of a step of the kind add-key once it has added its key. It commits together with the key.
inline constexpr std::string_view kKeyAdded = "key ";
std::string key_added(const migration::PlannedStep& step);

// Computes the BegunStep::reached of a step while it runs, in time linear in its size. It refers to the step.
class ReachedMarks {
 public:
  explicit ReachedMarks(const migration::PlannedStep& step) : step_(step) {}

  // Marks the first `done` statements as committed. "" if the later ones may depend on state of the lost session, so
  // that they cannot run by themselves. REQUIRES: `done` is no less than in the previous call.
  std::string after(std::size_t done);

 private:
  const migration::PlannedStep& step_;
  Sha256 committed_;
  std::size_t done_ = 0;
  std::size_t session_needed_until_ = 0;  // one past the last statement that may need such state
};

// The statement at which to resume. 0 if `reached` is empty or describes another file.
std::size_t first_left(const migration::PlannedStep& step, std::string_view reached);
// SET and similar statements, which a new session must run again.
bool is_for_session(const migration::PlannedStep& step, std::size_t index);
// SET, RESET or set_config(): it affects later statements, and repeating it does no harm.
bool is_setting(const migration::PlannedStep& step, std::size_t index);

}  // namespace syzygy::applier
