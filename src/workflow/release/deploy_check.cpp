#include "workflow/release/deploy_check.h"

#include <fmt/format.h>

#include "base/name.h"
#include "workflow/pending/migrations.h"
#include "workflow/release/compatibility.h"
#include "workflow/release/release_reader.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

DeployAnswer unknown_answer(v1::Compatibility::Kind kind, std::string why) {
  DeployAnswer answer{{}, std::move(why)};
  answer.compatibility.set_kind(kind);
  return answer;
}

DeployAnswer too_long_to_compare() {
  return unknown_answer(v1::Compatibility::KIND_UNKNOWN_RELEASE,
                        fmt::format("cannot compare more than {} migrations, or an ID longer than {} bytes; squash old "
                                    "migrations, or shorten the ID",
                                    kPlanStepsMax, kNameBytesMax));
}

std::unexpected<Failure> unplanned(const Error& error) { return exit_with(plan_exit_code(error), error.message); }

Attempt<DeployAnswer> refused_by_daemon(const Config& config, const Error& error) {
  if (error.reason == "TARGET_UNKNOWN" || error.reason == "FORMAT_TOO_OLD") {
    return unknown_answer(v1::Compatibility::KIND_UNKNOWN_HISTORY, error_text(config, error));
  }
  if (error.code != ErrorCode::kUnimplemented) return daemon_failure(config, error);
  return unknown_answer(
      v1::Compatibility::KIND_UNKNOWN_HISTORY,
      "the daemon does not support can-deploy; upgrade syzygyd, or pass --dir and --database to check "
      "the database directly");
}

Attempt<DeployAnswer> ask_about_release(const Context& context, Client& client, v1::CheckReleaseRequest request) {
  request.set_target(context.config.target);
  const auto response = client.check_release(request, context.call_bound());
  if (!response) return refused_by_daemon(context.config, response.error());
  return DeployAnswer{response->compatibility(), compatibility_text(context.config, response->compatibility())};
}

Attempt<DeployAnswer> compare_at_daemon(const Context& context, ReleaseReader& reader, const Connect& connect) {
  const auto client = SYZYGY_TRY(connect());
  const auto seen = get_target(*client, context.config.target, context.call_bound());
  if (!seen) return refused_by_daemon(context.config, seen.error());
  const auto found = reader.compare_with(seen->target());
  if (!found) return unplanned(found.error());
  if (!found->manifest) return too_long_to_compare();
  v1::CheckReleaseRequest request;
  *request.mutable_manifest() = *found->manifest;
  return ask_about_release(context, *client, std::move(request));
}

}  // namespace

Attempt<DeployAnswer> can_deploy_release(const Context& context, const Connect& connect) {
  const auto client = SYZYGY_TRY(connect());
  v1::CheckReleaseRequest request;
  request.set_release(context.config.release);
  return ask_about_release(context, *client, std::move(request));
}

Attempt<DeployAnswer> can_deploy_directory(const Context& context, const Connect& connect) {
  auto directory = read_migrations(context);
  if (!directory) return unplanned(directory.error());
  ReleaseReader reader(context, std::move(*directory));
  if (context.config.database.empty()) return compare_at_daemon(context, reader, connect);
  const auto found = reader.read_database();
  if (!found) return unplanned(found.error());
  if (!found->manifest || !found->applied) return too_long_to_compare();
  // A directory need not belong to SYZYGY_RELEASE, so it has no name.
  const v1::Compatibility answer = compatibility_with_history(context, *found->manifest, *found->applied, "", connect);
  if (found->plan_error && answer.kind() == v1::Compatibility::KIND_COMPATIBLE) return unplanned(*found->plan_error);
  return DeployAnswer{answer, compatibility_text(context.config, answer)};
}

}  // namespace syzygy::workflow
