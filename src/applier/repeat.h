// repeat.h - what of a step may be run again after it failed, and from where. Pure: no database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "migration/plan/plan.h"

namespace syzygy::migration {

// BegunStep::ended of a step that was stopped on request at a known statement. It is stored, so it must not change.
inline constexpr std::string_view kResumable = "stopped on request; it can be resumed";

// BEGIN, COMMIT and their like, as the first words say it.
enum class Bracket : std::uint8_t { kNone, kOpens, kCloses };
Bracket bracket_of(std::string_view statement);

bool builds_concurrently(const PlannedStep& step, std::size_t index);

// Outside a transaction: when it is stopped, nothing of it stays. A concurrent build leaves an index, a procedure what
// it has committed.
bool is_one_change(const PlannedStep& step, std::size_t index);

// May it end transactions of its own, so that a part of it stays where it fails? A DO block or a procedure, or what
// could not be read. kLikely: it says so, or calls what may.
enum class Commits : std::uint8_t { kNever, kPerhaps, kLikely };
Commits commits_itself(const PlannedStep& step, std::size_t index);

// When it fails it leaves an INVALID index whose name only the server knows: each attempt would leave another one.
bool leaves_unnamed_index(const PlannedStep& step, std::size_t index);

// For BegunStep::reached: the first `done` statements of the file stand. "": what comes behind them needs what ended
// with their session, so that only the whole file can be run again.
std::string reached_statements(const PlannedStep& step, std::size_t done);
// The first statement that is left, from such a text; 0 where it is of another file, or says nothing.
std::size_t first_left(const PlannedStep& step, std::string_view reached);
// SET and its like: a new session needs it again.
bool is_for_session(const PlannedStep& step, std::size_t index);
// SET, RESET or set_config(): it affects later statements, and repeating it does no harm.
bool is_setting(const PlannedStep& step, std::size_t index);

}  // namespace syzygy::migration
