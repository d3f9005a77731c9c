#include "migration/sql/generated/guard_text.h"

namespace syzygy::migration {

bool is_stopped_by_guard(std::string_view sql, std::string_view sql_state) {
  constexpr std::string_view kRaised = "P0001";
  return sql_state == kRaised && sql.contains("the original migration again with --database");
}

GuardCause guard_cause_of(std::string_view message) {
  if (message.contains("this role cannot skip")) return GuardCause::kCannotSkipTriggers;  // it names the next flag too
  if (message.contains("--allow-triggers")) return GuardCause::kFiredTrigger;
  if (message.contains("--allow-published")) return GuardCause::kPublication;
  if (message.contains("row-level security would hide")) return GuardCause::kRowSecurity;
  return GuardCause::kOther;
}

std::string_view flag_accepting(GuardCause cause) {
  switch (cause) {
    case GuardCause::kFiredTrigger:
    case GuardCause::kCannotSkipTriggers:
      return "--allow-triggers";
    case GuardCause::kPublication:
      return "--allow-published";
    case GuardCause::kRowSecurity:
    case GuardCause::kOther:
      break;
  }
  return {};
}

bool depends_on_role(GuardCause cause) {
  return cause == GuardCause::kCannotSkipTriggers || cause == GuardCause::kRowSecurity;
}

}  // namespace syzygy::migration
