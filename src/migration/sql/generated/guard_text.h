// guard_text.h - reads the guards in generated SQL, and the errors that they raise. Pure; PostgreSQL only.
//
// Stored format: steps files hold the guards, and every guard raises the same SQLSTATE, so only its words identify it.
// They are converted here, and nothing else reads them. Never change a phrase; add the new one beside it.
#pragma once

#include <cstdint>
#include <string_view>

namespace syzygy::migration {

// In the guard of a restated column.
inline constexpr std::string_view kDiffersFromMigrations = "differs from its definition in the migrations";
// In the guard of a renamed column, where the column's name follows it.
inline constexpr std::string_view kHasOtherType = "does not have the type that split expected', ";

// Whether the failure of this generated SQL is the refusal of a guard, which a split with --database may answer.
bool is_stopped_by_guard(std::string_view sql, std::string_view sql_state);

enum class GuardCause : std::uint8_t {
  kFiredTrigger,        // the backfill would fire a trigger
  kCannotSkipTriggers,  // the role lacks the privilege
  kPublication,         // a subscriber may lack the helper column
  kRowSecurity,         // it would hide rows from the role
  kOther,
};

// `message` is the error that a guard has raised.
GuardCause guard_cause_of(std::string_view message);

// The flag of `split` with which the guard lets the cause pass; empty if there is none.
std::string_view flag_accepting(GuardCause cause);

// Whether the guard may pass for another role.
bool depends_on_role(GuardCause cause);

}  // namespace syzygy::migration
