#include "applier/copy_messages.h"

#include <algorithm>

#include "base/byte_size.h"
#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "migration/source/step_identity.h"

namespace syzygy::applier {
namespace {

CopyProblem with_remedy(std::string cause, const db::PlannedCopy& copy) {
  return {std::move(cause), "Migrate as another role, or have an administrator run: " + escape_controls(copy.remedy) +
                                ";" + advice_to_discard(copy)};
}

std::string advice_to_raise_limit(std::uint64_t bytes) {
  return "If the server has room for it, raise the limit, for example with --keep-dropped-limit " +
         std::to_string((2 * bytes >> 30) + 1) + "GB.";
}

std::string discarding(const std::string& objects) {
  return " To go on without this copy, pass --discard-dropped " + for_shell(escape_controls(objects));
}

}  // namespace

std::optional<CopyProblem> obstacle_of(const db::PlannedCopy& copy) {
  switch (copy.obstacle) {
    case db::PlannedCopy::Obstacle::kPrivilege:
      return with_remedy("this role may not read the table", copy);
    case db::PlannedCopy::Obstacle::kRowSecurity:
      return with_remedy("row-level security would hide rows from the copy", copy);
    case db::PlannedCopy::Obstacle::kSchema:
      return with_remedy("this role may not create tables in the schema " + std::string(db::kDroppedSchema), copy);
    case db::PlannedCopy::Obstacle::kNone:
      break;
  }
  return std::nullopt;
}

CopyProblem too_large(const db::PlannedCopy& copy, const db::KeepOptions& options) {
  const std::string estimate = copy.bytes > options.bytes_max ? " (about " + readable_size(copy.bytes) + ")" : "";
  return {"the copy" + estimate + " would exceed the limit of " + readable_size(options.bytes_max),
          advice_to_raise_limit(std::max(copy.bytes, options.bytes_max)) + advice_to_discard(copy)};
}

std::string advice_to_discard(const db::PlannedCopy& copy) { return discarding(join_text(copy.objects, ",")); }

std::string advice_on_gaps(const db::RefusedGaps& refused, std::uint64_t bytes_max) {
  using Cause = db::ChangeGap::Cause;
  const auto has = [&](Cause cause) { return std::ranges::count(refused.gaps, cause, &db::ChangeGap::cause) > 0; };
  if (has(Cause::kOther)) {
    return "keep_changed is \"require\". Remove the cause and rerun the command, or accept the gap with "
           "--keep-changed try.";
  }
  std::string advice;
  if (has(Cause::kLock))
    advice = "End the transaction that holds the lock, or raise --lock-patience, and rerun the command.";
  if (has(Cause::kLimit)) {
    const std::string estimate = refused.bytes > 0 ? ", and the copy needs about " + readable_size(refused.bytes) : "";
    append_item(advice, " ",
                "The limit is " + readable_size(bytes_max) + estimate + ". " +
                    advice_to_raise_limit(std::max(refused.bytes, bytes_max)));
  }
  return advice + discarding(join_text(refused.gaps, ",", &db::ChangeGap::table));
}

std::string advice_on_undeclared(const StepId& step, const std::vector<std::string>& objects) {
  return "Its stage was inferred as pre-deploy, but the running release may still use " +
         std::string(objects.size() == 1 ? "that" : "those") +
         ". To run it after the deployment, add this to syzygy.toml in every region, or give it pre_deploy there if no "
         "release is affected:\n[stages.override]\n\"" +
         migration::migration_id(step).value + "\" = \"post_deploy\"";
}

}  // namespace syzygy::applier
