#include "workflow/release/deploy_check.h"

#include <fmt/format.h>

#include <set>

#include "base/join.h"
#include "base/name.h"
#include "base/repeatable.h"
#include "migration/plan/missed_texts.h"
#include "workflow/pending/migrations.h"
#include "workflow/release/compatibility.h"
#include "workflow/release/recent_ids.h"
#include "workflow/release/release_reader.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

// The daemon knows neither the order nor the stages of the texts.
constexpr const char* kTextsUnchecked =
    ". Not checked: whether a post-deploy edit of an R__ file breaks it. To check that, pass --dir and --database";

bool is_safe(const DeployAnswer& answer) { return answer.compatibility.kind() == v1::Compatibility::KIND_COMPATIBLE; }

// Nothing tells a release that predates a repeatable migration from one that has deleted it.
std::string absent_files_text(const ReleaseReader& reader) {
  std::set<std::string_view> absent;
  for (const migration::AppliedStep& step : reader.applied()) {
    if (step.stage == Stage::kPostDeploy && !repeatable_file(step.id).empty()) absent.insert(repeatable_file(step.id));
  }
  for (const migration::Migration& file : reader.directory()) absent.erase(repeatable_file(file.id));
  if (absent.empty()) return "";
  return ". Not checked: the post-deploy text of " + escape_controls(join_text(absent, ", ")) +
         ", because this release has no such file";
}

// A refusal could stop the running release: the edit may be its hotfix, after a canary with that text was rolled back.
std::string overtaken_files_text(const ReleaseReader& reader) {
  const std::set<std::string> files = migration::files_with_overtaken_text(reader.directory(), reader.texts());
  if (files.empty()) return "";
  return ". Not checked: " + escape_controls(join_text(files, ", ")) +
         ", where an edit overtook a pending post-deploy text and may contain its removals. Compare the applied text "
         "with this release's";
}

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
  // FORMAT_TOO_OLD comes only from a daemon of 0.8.0.
  if (error.reason == "TARGET_UNKNOWN" || error.reason == "FORMAT_TOO_OLD") {
    return unknown_answer(v1::Compatibility::KIND_UNKNOWN_HISTORY, error_text(config, error));
  }
  return daemon_failure(config, error);
}

Attempt<DeployAnswer> ask_about_release(const Context& context, Client& client, v1::CheckReleaseRequest request) {
  request.set_target(context.config.target);
  request.set_may_lack_indexes(true);
  const auto response = client.check_release(request, context.call_bound());
  if (!response) return refused_by_daemon(context.config, response.error());
  return DeployAnswer{response->compatibility(), compatibility_text(context.config, response->compatibility())};
}

Attempt<DeployAnswer> compare_at_daemon(const Context& context, ReleaseReader& reader, const Connect& connect) {
  const auto client = SYZYGY_TRY(connect());
  const auto seen = get_target(*client, context.config.target, context.call_bound());
  if (!seen) return refused_by_daemon(context.config, seen.error());
  const auto target = with_complete_ids(seen->target(), reader.directory(), *client, context.call_bound());
  if (!target) return refused_by_daemon(context.config, target.error());
  const auto found = reader.compare_with(*target);
  if (!found) return unplanned(found.error());
  if (!found->manifest) return too_long_to_compare();
  v1::CheckReleaseRequest request;
  *request.mutable_manifest() = *found->manifest;
  auto answer = SYZYGY_TRY(ask_about_release(context, *client, std::move(request)));
  if (is_safe(answer) && lists_repeatable_text(*target)) answer.message += kTextsUnchecked;
  return answer;
}

}  // namespace

Attempt<DeployAnswer> can_deploy_release(const Context& context, const Connect& connect) {
  const auto client = SYZYGY_TRY(connect());
  v1::CheckReleaseRequest request;
  request.set_release(context.config.release);
  auto answer = SYZYGY_TRY(ask_about_release(context, *client, std::move(request)));
  if (!is_safe(answer)) return answer;
  const auto seen = get_target(*client, context.config.target, context.call_bound());
  if (!seen || lists_repeatable_text(seen->target()))
    answer.message += std::string(kTextsUnchecked) + " instead of --release";
  return answer;
}

Attempt<DeployAnswer> can_deploy_directory(const Context& context, const Connect& connect) {
  auto directory = read_migrations(context);
  if (!directory) return unplanned(directory.error());
  ReleaseReader reader(context, std::move(*directory));
  if (context.config.database.empty()) return compare_at_daemon(context, reader, connect);
  const auto found = reader.read_database();
  if (!found) return unplanned(found.error());
  if (!found->manifest || !found->compared) return too_long_to_compare();
  // A directory need not belong to SYZYGY_RELEASE, so it has neither that name nor its excused migrations.
  const v1::Compatibility verdict = compatibility_with_history(
      context, *found->manifest, {.applied = found->compared->applied, .index_step = found->compared->index_step}, "",
      connect);
  DeployAnswer answer{verdict, compatibility_text(context.config, verdict)};
  if (!is_safe(answer)) return answer;
  if (found->plan_error) return unplanned(*found->plan_error);
  answer.message += absent_files_text(reader) + overtaken_files_text(reader);
  return answer;
}

}  // namespace syzygy::workflow
