#include "workflow/release/compatibility.h"

#include <algorithm>
#include <vector>

#include "base/name.h"
#include "base/repeatable.h"
#include "migration/source/order.h"
#include "migration/source/step_identity.h"
#include "round/compatibility.h"
#include "workflow/daemon/convert.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kDeclarationsWithin{2'000};

static_assert(v1::Compatibility::KIND_COMPATIBLE == 1 + static_cast<int>(round::Compatibility::Kind::kCompatible));

// A step without a hint is not pending, so the release must not be found to need it.
v1::Manifest with_all_stages(v1::Manifest manifest) {
  for (v1::ListedStep& step : *manifest.mutable_steps()) {
    if (step.stage() == v1::STAGE_UNSPECIFIED) step.set_stage(v1::STAGE_POST_DEPLOY);
  }
  return manifest;
}

std::vector<round::ListedStep> listed_steps_of(const google::protobuf::RepeatedPtrField<v1::ListedStep>& steps) {
  std::vector<round::ListedStep> listed;
  listed.reserve(static_cast<std::size_t>(steps.size()));
  for (const v1::ListedStep& step : steps) {
    listed.push_back({StepId{step.id()}, step.checksum(), stage_from_proto(step.stage())});
  }
  return listed;
}

std::string presence_command(const Config& config, std::vector<std::string> arguments) {
  arguments.insert(arguments.end(), {"--reason", "..."});
  return migration::suggest(migration::suggested::kPresence, command_flags(config), arguments);
}

std::string subject_of(const std::string& release) { return release.empty() ? "this release" : "release " + release; }

// It comes last, because `abandon` refuses a finished migration, a revert refuses a half-finished one, and the release
// that lacks the migration cannot tell which it is.
std::string advice_to_take_back(const Config& config, const StepId& step) {
  const StepId id = migration::migration_id(step);
  std::string advice = "\n";
  if (config.steps_files || id != step) {
    advice += "If only some steps of that migration are applied, take them back from a release that contains it: " +
              migration::suggest(migration::suggested::kAbandon, command_flags(config), {id.value}) + "\n";
  }
  advice += "Otherwise, you can revert it first if it has a down migration";
  if (config.keep_dropped.count() > 0) advice += ". If it has dropped data, syzygy dropped restore brings that back";
  return advice;
}

std::string advice_for_text(const std::string& file) {
  return ". Deploy a release that has that text of " + file +
         " or a later one. If this release's text is pre-deploy and suits the running release too, run it again with "
         "--repeatable " +
         file + "=run in its pre-deploy stage";
}

std::string advice_for_lacking(const Config& config, const v1::Compatibility& answer) {
  if (answer.unfinished()) {
    return ". Deploy a release that contains that migration, or check again after stopping the migrations that have "
           "not started: " +
           presence_command(config, {"gate", "--pause"});
  }
  const std::string file = escape_controls(std::string(repeatable_file(StepId{answer.step()})));
  std::string advice = file.empty() ? ". Deploy a release that contains that migration" : advice_for_text(file);
  if (!answer.release().empty()) {
    advice += file.empty() ? ". If it does not break this release, declare that: "
                           : ". If the applied text does not break this release, declare that: ";
    advice += presence_command(config, {"compatible", escape_controls(answer.release()), "--applied"});
  }
  return file.empty() ? advice + advice_to_take_back(config, StepId{answer.step()}) : advice;
}

std::string compatibility_advice(const Config& config, const v1::Compatibility& answer) {
  switch (answer.kind()) {
    case v1::Compatibility::KIND_UNKNOWN_HISTORY:
      return ". To check the database directly, pass --dir and --database instead of --release";
    case v1::Compatibility::KIND_UNKNOWN_RELEASE:
      return ". Check the name, or pass its migrations directory with --dir instead of --release";
    case v1::Compatibility::KIND_CHECKSUM_DIFFERS:
      return ". Restore the file that was applied, and make the change in a new migration; the restored one will run "
             "wherever it is pending. If this release withdraws or corrects it, syzygy migrate --dry-run prints the "
             "repair";
    case v1::Compatibility::KIND_LACKS_APPLIED:
      return advice_for_lacking(config, answer);
    case v1::Compatibility::KIND_NEEDS_PENDING:
      return ". Apply the release's pre-deploy migrations first";
    default:
      return "";
  }
}

// An instance's report recreates a lost target, without its declarations. It has no history until the next `migrate`.
bool has_lost_declarations(const Context& context, Client& client, const std::string& release) {
  v1::CheckReleaseRequest request;
  request.set_target(context.config.target);
  request.set_release(release);
  const auto answer = client.check_release(request, context.within(kDeclarationsWithin));
  return answer && answer->compatibility().kind() == v1::Compatibility::KIND_UNKNOWN_HISTORY &&
         answer->compatibility().step().empty();
}

}  // namespace

bool may_predate(const std::vector<migration::Migration>& directory,
                 const std::vector<migration::AppliedStep>& applied) {
  const migration::DirectoryOrder order(directory);
  return std::ranges::any_of(applied, [&](const migration::AppliedStep& step) {
    const bool may_break =
        step.stage.value_or(Stage::kPreDeploy) != Stage::kPreDeploy || !repeatable_file(step.id).empty();
    return may_break && order.find(step.id) == nullptr;
  });
}

history::ExcusedSteps lacked_steps(const v1::Manifest& manifest, const v1::AppliedSteps& applied) {
  round::ReleaseCatalog catalog;
  const round::StepSet shipped = catalog.add({listed_steps_of(manifest.steps()), StepId{manifest.floor()}}, Instant{});
  history::ExcusedSteps lacked;
  for (const v1::ListedStep& step : applied.steps()) {
    if (step.stage() != v1::STAGE_PRE_DEPLOY && !catalog.contains(shipped, {StepId{step.id()}, ""}))
      lacked[step.id()] = step.checksum();
  }
  return lacked;
}

v1::Compatibility compatibility_of(const v1::Manifest& manifest, const v1::AppliedSteps& applied,
                                   const std::string& release) {
  const round::Manifest shipped{listed_steps_of(with_all_stages(manifest).steps()), StepId{manifest.floor()}};
  const round::Compatibility found = round::compatibility({}, shipped, listed_steps_of(applied.steps()));
  v1::Compatibility answer;
  answer.set_kind(static_cast<v1::Compatibility::Kind>(1 + static_cast<int>(found.kind)));
  answer.set_step(found.step.value);
  answer.set_text(round::describe(found, subject_of(release)));
  return answer;
}

v1::Compatibility compatibility_as_recorded(const v1::Manifest& manifest, const ComparedHistory& compared,
                                            const std::string& release) {
  v1::AppliedSteps applied = compared.applied;
  for (v1::ListedStep& step : *applied.mutable_steps()) {
    const auto excused = compared.excused.find(step.id());
    if (excused != compared.excused.end() && excused->second == step.checksum()) step.set_stage(v1::STAGE_PRE_DEPLOY);
  }
  return compatibility_of(manifest, applied, release);
}

std::optional<v1::Compatibility> compatibility_at_daemon(const Context& context, Client& client,
                                                         const v1::Manifest& manifest, const v1::AppliedSteps& applied,
                                                         const std::string& release, BootTime until) {
  v1::CheckReleaseRequest request;
  request.set_target(context.config.target);
  request.set_release(release);
  *request.mutable_manifest() = with_all_stages(manifest);
  *request.mutable_applied() = applied;
  request.set_may_lack_indexes(true);
  const Bound bound{std::min(until, plus(BootClock::now(), kDeclarationsWithin)), &context.stop};
  const auto answer = client.check_release(request, bound);
  if (!answer || !answer->used_applied()) return std::nullopt;
  return answer->compatibility();
}

v1::Compatibility compatibility_to_start(const Context& context, Client* client, const v1::Manifest& manifest,
                                         const ComparedHistory& compared, const std::string& release, BootTime until) {
  if (client != nullptr) {
    const auto answer = compatibility_at_daemon(context, *client, manifest, compared.applied, release, until);
    const bool is_forgotten =
        answer && compared.excused.contains(answer->step()) && has_lost_declarations(context, *client, release);
    if (answer && !is_forgotten) return with_index_step(*answer, compared, release);
  }
  v1::Compatibility recorded = compatibility_as_recorded(manifest, compared, release);
  if (!compared.excused.empty() && recorded.kind() == v1::Compatibility::KIND_COMPATIBLE) {
    context.reporter.info("the daemon cannot confirm that release " + escape_controls(release) +
                          " is declared compatible; relying on the record of its deployment");
  }
  return with_index_step(std::move(recorded), compared, release);
}

v1::Compatibility compatibility_with_history(const Context& context, const v1::Manifest& manifest,
                                             const ComparedHistory& compared, const std::string& release,
                                             const Connect& connect) {
  v1::Compatibility own = compatibility_of(manifest, compared.applied, release);
  if (own.kind() != v1::Compatibility::KIND_LACKS_APPLIED || context.config.target.empty()) {
    return with_index_step(std::move(own), compared, release);
  }
  const auto client = connect();
  if (!client) context.reporter.info(client.error().error.message);
  return compatibility_to_start(context, client ? client->get() : nullptr, manifest, compared, release);
}

v1::Compatibility with_index_step(v1::Compatibility answer, const ComparedHistory& compared,
                                  const std::string& release) {
  if (answer.kind() != v1::Compatibility::KIND_COMPATIBLE || compared.index_step.empty()) return answer;
  answer.set_step(compared.index_step.value);
  answer.set_text(round::describe({round::Compatibility::Kind::kCompatible, compared.index_step}, subject_of(release)));
  return answer;
}

bool may_be_slow(const v1::Compatibility& answer) {
  return answer.kind() == v1::Compatibility::KIND_COMPATIBLE && !answer.step().empty();
}

std::string compatibility_text(const Config& config, const v1::Compatibility& answer) {
  return escape_controls(answer.text()) + compatibility_advice(config, answer);
}

}  // namespace syzygy::workflow
