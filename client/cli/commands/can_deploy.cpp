// syzygy can-deploy: checks whether a release can run on the current schema. It changes nothing.
#include <fmt/format.h>

#include <boost/json.hpp>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "workflow/pending/migrations.h"
#include "workflow/release/compatibility.h"
#include "workflow/release/release_reader.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

class DeployCheck {
 public:
  explicit DeployCheck(const Context& context) : context_(context), s_(context.settings) {}

  int by_name() {
    release_ = s_.release;
    if (const int code = connect()) return code;
    v1::CheckReleaseRequest request;
    request.set_release(release_);
    return ask(std::move(request));
  }

  int by_directory() {
    std::vector<std::string> notes;
    auto directory = migration::read_directory(s_.dir, source_options(s_, &notes));
    for (const std::string& note : notes) context_.reporter.info(note);
    if (!directory) return cannot_plan(directory.error());
    workflow::ReleaseReader reader(context_, std::move(*directory));
    return s_.database.empty() ? with_daemon(reader) : with_database(reader);
  }

 private:
  int connect() {
    if (const int missing = require(context_, s_.target, "--target", "orders-prod")) return missing;
    const auto [client, code] = open_client(context_);
    client_ = client;
    return code;
  }

  int with_daemon(workflow::ReleaseReader& reader) {
    if (const int code = connect()) return code;
    const auto seen = workflow::get_target(*client_, s_.target, context_.call_bound());
    if (!seen) return refused(seen.error());
    const auto found = reader.compare_with(seen->target());
    if (!found) return cannot_plan(found.error());
    if (!found->manifest) return cannot_list();
    v1::CheckReleaseRequest request;
    *request.mutable_manifest() = *found->manifest;
    return ask(std::move(request));
  }

  [[nodiscard]] int with_database(workflow::ReleaseReader& reader) const {
    const auto found = reader.read_database();
    if (!found) return cannot_plan(found.error());
    if (!found->manifest || !found->applied) return cannot_list();
    const v1::Compatibility answer = compatibility_with_history(context_, *found->manifest, *found->applied, release_,
                                                                [&] { return open_client(context_).client; });
    if (found->plan_error && answer.kind() == v1::Compatibility::KIND_COMPATIBLE)
      return cannot_plan(*found->plan_error);
    return print(answer, compatibility_text(s_, answer));
  }

  [[nodiscard]] int ask(v1::CheckReleaseRequest request) const {
    request.set_target(s_.target);
    const auto response = client_->check_release(request, context_.call_bound());
    if (!response) return refused(response.error());
    return print(response->compatibility(), compatibility_text(s_, response->compatibility()));
  }

  [[nodiscard]] int refused(const Error& error) const {
    if (error.reason == "TARGET_UNKNOWN" || error.reason == "FORMAT_TOO_OLD") {
      return report_unknown(v1::Compatibility::KIND_UNKNOWN_HISTORY, error_text(s_, error));
    }
    if (error.code != ErrorCode::kUnimplemented) return fail(context_, error);
    return report_unknown(
        v1::Compatibility::KIND_UNKNOWN_HISTORY,
        "the daemon does not support can-deploy; upgrade syzygyd, or pass --dir and --database to check "
        "the database directly");
  }

  [[nodiscard]] int cannot_plan(const Error& error) const {
    return fail(context_, workflow::plan_exit_code(error), error.message);
  }

  [[nodiscard]] int cannot_list() const {
    return report_unknown(
        v1::Compatibility::KIND_UNKNOWN_RELEASE,
        fmt::format("cannot compare more than {} migrations, or an ID longer than {} bytes; squash old "
                    "migrations, or shorten the ID",
                    kPlanStepsMax, kNameBytesMax));
  }

  [[nodiscard]] int report_unknown(v1::Compatibility::Kind kind, const std::string& why) const {
    v1::Compatibility answer;
    answer.set_kind(kind);
    return print(answer, why);
  }

  [[nodiscard]] int print(const v1::Compatibility& answer, const std::string& message) const {
    const int code = workflow::exit_code(answer);
    if (s_.output == "json") {
      const std::string kind = v1::Compatibility::Kind_Name(answer.kind());
      const boost::json::object result{{"target", s_.target}, {"release", release_},   {"safe", code == kExitOk},
                                       {"kind", kind},        {"step", answer.step()}, {"message", message}};
      fmt::print("{}\n", boost::json::serialize(result));
    } else {
      fmt::print("{}: {}\n", code == kExitOk ? "safe" : code == kExitPlan ? "not safe" : "unknown", legible(message));
    }
    return code;
  }

  const Context& context_;
  const Settings& s_;
  std::string release_;  // empty for a directory, which need not belong to SYZYGY_RELEASE
  std::shared_ptr<Client> client_;
};

}  // namespace

int run_command(const Context& context, const CanDeployArgs& args) {
  const Settings& s = context.settings;
  if (args.release_given && args.directory_given) {
    return fail(context, kExitUsage,
                "--release cannot be combined with --dir or --database: pass --release to check a release that the "
                "daemon knows, or --dir to check a directory");
  }
  if (!s.release.empty() && !args.directory_given) return DeployCheck(context).by_name();
  if (s.dir.empty()) {
    return fail(context, kExitUsage, "nothing to check: pass --release NAME, or --dir with the release's migrations");
  }
  return DeployCheck(context).by_directory();
}

}  // namespace syzygy::cli
