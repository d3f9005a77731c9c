#include "client/cli/commands/image_check.h"

#include "base/name.h"
#include "workflow/release/compatibility.h"
#include "workflow/release/manifest.h"

namespace syzygy::cli {
namespace {

constexpr Duration kRecordReleaseWithin{2'000};  // recording the release must not delay the pod for longer
constexpr const char* kCheckDirectly = ". Pass --database to check the database directly";

Result<v1::CheckReleaseResponse> ask_about_image(const Context& context, Client& client, const v1::Manifest& manifest,
                                                 bool record) {
  const Settings& s = context.settings;
  v1::CheckReleaseRequest request;
  request.set_target(s.target);
  request.set_release(s.release);
  *request.mutable_manifest() = manifest;
  request.set_record(record);
  const Duration limit = record ? kRecordReleaseWithin : s.connect_timeout;
  return client.check_release(request, context.within(limit));
}

int report_image(const Context& context, const WaitArgs& args, const v1::Compatibility& answer) {
  const bool lacks = answer.kind() == v1::Compatibility::KIND_LACKS_APPLIED;
  if (answer.kind() == v1::Compatibility::KIND_CHECKSUM_DIFFERS || (lacks && args.fail_on_incompatible)) {
    return fail(context, kExitPlan, compatibility_text(context.settings, answer));
  }
  if (lacks) context.reporter.warn(compatibility_text(context.settings, answer));
  if (workflow::exit_code(answer) == kExitGate)
    return skip_image_check(context, args, legible(answer.text()) + kCheckDirectly);
  return kExitOk;
}

}  // namespace

int skip_image_check(const Context& context, const WaitArgs& args, const std::string& why) {
  if (!args.fail_on_incompatible) return kExitOk;
  return fail(context, kExitGate,
              "cannot check that this image is compatible with the schema (--fail-on-incompatible): " + why);
}

int check_image(const Context& context, const WaitArgs& args, const v1::Manifest& manifest,
                const std::optional<std::vector<migration::AppliedStep>>& history, std::shared_ptr<Client> client) {
  const std::string& release = context.settings.release;
  const bool connects = client == nullptr && (!history || !release.empty());
  const auto [daemon, code] = connects ? open_client(context) : OpenedClient{std::move(client)};
  if (history) {
    if (daemon != nullptr && !release.empty()) static_cast<void>(ask_about_image(context, *daemon, manifest, true));
    const auto applied = workflow::applied_list_of(*history);
    if (!applied)
      return skip_image_check(context, args, "the history has too many migrations, or an ID that is too long");
    const auto connect = [&] { return open_client(context).client; };
    return report_image(context, args, compatibility_with_history(context, manifest, *applied, release, connect));
  }
  if (daemon == nullptr) return code;

  auto answer = ask_about_image(context, *daemon, manifest, !release.empty());
  // Recording needs the daemon's store, but the check alone also works during a store outage.
  if (!answer && !release.empty() && may_heal(answer.error())) {
    answer = ask_about_image(context, *daemon, manifest, false);
  }
  if (answer) return report_image(context, args, answer->compatibility());
  if (answer.error().code == ErrorCode::kUnimplemented) {
    const bool format = answer.error().reason == "FORMAT_TOO_OLD";
    return skip_image_check(context, args,
                            (format ? answer.error().message : "the daemon is too old") + kCheckDirectly);
  }
  if (args.fail_on_incompatible) return fail(context, answer.error());
  context.reporter.warn("could not check that this image is compatible with the schema: " + answer.error().message +
                        " (continuing without the check)");
  return kExitOk;
}

}  // namespace syzygy::cli
