#include "workflow/release/image_check.h"

#include "base/name.h"
#include "workflow/release/compatibility.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kRecordReleaseWithin{2'000};  // recording the release must not delay the pod for longer
constexpr const char* kCheckDirectly = ". Pass --database to check the database directly";

Result<v1::CheckReleaseResponse> ask_about_image(const Context& context, Client& client, const v1::Manifest& manifest,
                                                 bool record) {
  const Config& config = context.config;
  v1::CheckReleaseRequest request;
  request.set_target(config.target);
  request.set_release(config.release);
  *request.mutable_manifest() = manifest;
  request.set_record(record);
  request.set_may_lack_indexes(true);
  const Duration limit = record ? kRecordReleaseWithin : config.connect_timeout;
  return client.check_release(request, context.within(limit));
}

Attempt<void> report_image(const Context& context, const WaitOptions& args, const v1::Compatibility& answer) {
  const bool lacks = answer.kind() == v1::Compatibility::KIND_LACKS_APPLIED;
  if (answer.kind() == v1::Compatibility::KIND_CHECKSUM_DIFFERS || (lacks && !args.allow_incompatible)) {
    return exit_with(kExitPlan, compatibility_text(context.config, answer) + (lacks ? kAllowIncompatibleAdvice : ""));
  }
  if (lacks || may_be_slow(answer)) context.reporter.warn(compatibility_text(context.config, answer));
  if (exit_code(answer) == kExitGate) return skip_image_check(args, escape_controls(answer.text()) + kCheckDirectly);
  return {};
}

// Best effort.
void record_image(const Context& context, const v1::Manifest& manifest, const Connect& connect) {
  const auto daemon = connect();
  if (!daemon) return context.reporter.info(daemon.error().error.message);
  static_cast<void>(ask_about_image(context, **daemon, manifest, true));
}

}  // namespace

Attempt<void> skip_image_check(const WaitOptions& args, const std::string& why) {
  if (!args.fail_on_incompatible) return {};
  return exit_with(kExitGate,
                   "cannot check that this image is compatible with the schema (--fail-on-incompatible): " + why);
}

Attempt<void> check_image(const Context& context, const WaitOptions& args, const v1::Manifest& manifest,
                          const HistoryReader* reader, const Connect& connect) {
  const std::string& release = context.config.release;
  if (reader != nullptr && reader->history()) {
    if (!release.empty()) record_image(context, manifest, connect);
    const auto& compared = reader->history_to_compare();
    if (!compared) return skip_image_check(args, "the history has too many migrations, or an ID that is too long");
    return report_image(context, args, compatibility_with_history(context, manifest, *compared, release, connect));
  }
  const auto daemon = SYZYGY_TRY(connect());
  auto answer = ask_about_image(context, *daemon, manifest, !release.empty());
  // Recording needs the daemon's store, but the check alone also works during a store outage.
  if (!answer && !release.empty() && may_heal(answer.error())) {
    answer = ask_about_image(context, *daemon, manifest, false);
  }
  if (answer) return report_image(context, args, answer->compatibility());
  if (answer.error().reason == "FORMAT_TOO_OLD")  // only from a daemon of 0.8.0
    return skip_image_check(args, answer.error().message + kCheckDirectly);
  if (args.fail_on_incompatible) return daemon_failure(context.config, answer.error());
  context.reporter.warn("could not check that this image is compatible with the schema: " + answer.error().message +
                        " (continuing without the check)");
  return {};
}

}  // namespace syzygy::workflow
