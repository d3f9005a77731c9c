#include "client/cli/config/deployment.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/name.h"

namespace syzygy::cli {
namespace {

// Of two settings that cannot be combined, clears the one from the weaker source. The command refuses a tie.
template <class A, class B>
void keep_stronger(const Flags& flags, const char* first_flag, A& first, const char* second_flag, B& second) {
  if (first == A{} || second == B{}) return;
  if (flags.origin(first_flag) < flags.origin(second_flag)) first = A{};
  if (flags.origin(second_flag) < flags.origin(first_flag)) second = B{};
}

void resolve_conflicts(const Flags& flags, Settings& s, Arguments& arguments) {
  if (s.quorum != std::set(s.expect.begin(), s.expect.end()).size()) {
    keep_stronger(flags, "--quorum", s.quorum, "--expect", s.expect);
  }
  keep_stronger(flags, "--pre-deploy", s.pre_deploy, "--post-deploy", s.post_deploy);
  keep_stronger(flags, "--to", s.to, "--revert-to", s.revert_to);
  if (auto* args = std::get_if<TargetArgs>(&arguments)) {
    keep_stronger(flags, "--clear", args->clear_pin, "--quorum", s.quorum);
    keep_stronger(flags, "--clear", args->clear_pin, "--expect", s.expect);
  }
  if (auto* args = std::get_if<SidecarArgs>(&arguments)) {
    keep_stronger(flags, "--process", args->process, "--pid-file", args->pid_file);
  }
}

std::string invalid_regions(const std::vector<std::string>& regions) {
  if (regions.size() == 1 && !regions.front().empty() &&
      regions.front().find_first_not_of("0123456789") == std::string::npos) {
    return R"(regions must list names, such as regions = ["eu", "us"]; for a number of regions, set quorum instead)";
  }
  std::set<std::string> seen;
  for (const std::string& region : regions) {
    if (const auto valid = check_name("region", region); !valid) return "regions: " + valid.error().message;
    if (!seen.insert(region).second) return "regions lists " + escape_controls(region) + " twice; remove one";
  }
  return {};
}

// The file serves both stages, so its quorum yields to `regions`. A list that only adds approvers still applies after
// the deployment.
void drop_quorum_of_file(const Flags& flags, Settings& s) {
  if (flags.origin("--quorum") == Origin::kFile) s.quorum.reset();
  if (flags.origin("--expect") != Origin::kFile) return;
  const auto is_expected = [&](const std::string& region) { return std::ranges::count(s.expect, region) > 0; };
  if (s.pre_deploy || !std::ranges::all_of(s.regions, is_expected)) s.expect.clear();
}

// A pipeline deploys when --pre-deploy exits 0, so nothing in the file may let it do that with migrations pending.
std::string resolve_pre_deploy(const Flags& flags, const Settings& s, MigrateArgs& args) {
  if (args.plan_only && flags.origin("--plan") == Origin::kFile) {
    return "plan is set in syzygy.toml, so --pre-deploy would exit 0 without applying anything. Remove that key, or "
           "pass --plan to print the plan or --plan=false to apply it";
  }
  if (!s.revert_to.empty() && flags.origin("--revert-to") == Origin::kFile) {
    return "revert_to is set in syzygy.toml, so --pre-deploy would not apply the release's migrations. Remove that "
           "key, and pass --revert-to when you want to revert";
  }
  const bool limited = !s.to.empty() && flags.origin("--to") == Origin::kFile;
  if (!s.revert_to.empty() || (!s.to.empty() && !limited)) return {};
  args.checks_pending = limited;
  args.checks_compatibility = !s.regions.empty();
  args.refuses_rollback = true;
  return {};
}

std::string invalid_deployed(const Flags& flags, const Settings& s) {
  if (flags.origin("--deployed") == Origin::kFile) {
    return "deployed is set in syzygy.toml, so a scheduled run would vote for a release that no region may have. "
           "Remove that key, and pass --deployed in the pipeline";
  }
  if (flags.origin("--deployed") == Origin::kCommandLine && !s.post_deploy) return "--deployed needs --post-deploy";
  return {};
}

std::string invalid_repeatable(const Flags& flags, const Settings& s) {
  if (s.repeatable.empty()) return {};
  if (flags.origin("--repeatable") == Origin::kFile) {
    return "repeatable is set in syzygy.toml, so it would also decide for later releases and rollbacks. Remove that "
           "key, and pass --repeatable to the one deployment that needs it";
  }
  for (const std::string& answer : s.repeatable) {
    const std::string word = answer.substr(answer.rfind('=') + 1);
    if (word != "run" && word != "skip") return "--repeatable takes run, skip, FILE=run or FILE=skip";
  }
  if (s.pre_deploy || s.post_deploy || s.rehearse) return {};
  return "--repeatable needs --pre-deploy or --post-deploy; without a stage, migrate runs every changed R__ file";
}

void resolve_post_deploy(const Flags& flags, Settings& s, MigrateArgs& args) {
  if (args.deployed && !s.local && flags.origin("--vote") == Origin::kDefault) s.vote = true;
  if (s.regions.empty() || !s.revert_to.empty() || s.local || args.break_glass) return;
  if (flags.origin("--vote") == Origin::kDefault) s.vote = true;
  s.exits_when_pending = s.vote && flags.origin("--timeout") == Origin::kDefault;
  args.checks_rollout = s.vote;
  args.unattended_given = flags.origin("--unattended") != Origin::kDefault;
}

}  // namespace

std::string resolve_deployment(const Flags& flags, Settings& s, Arguments& arguments) {
  if (std::string wrong = invalid_regions(s.regions); !wrong.empty()) return wrong;
  resolve_conflicts(flags, s, arguments);
  if (std::string wrong = invalid_repeatable(flags, s); !wrong.empty()) return wrong;
  if (auto* run = std::get_if<RunArgs>(&arguments)) {
    run->start_within_given = flags.origin("--start-within") != Origin::kDefault;
  }
  if (std::holds_alternative<DroppedArgs>(arguments))
    s.application_given = flags.origin("--application") != Origin::kDefault;
  if (const auto* presence = std::get_if<PresenceArgs>(&arguments);
      presence != nullptr && presence->store_lost && flags.origin("--target") == Origin::kCommandLine) {
    return "--store-lost applies to every target; omit it to resume only --target";
  }
  auto* const args = std::get_if<MigrateArgs>(&arguments);
  if (args == nullptr && !std::holds_alternative<ExecArgs>(arguments)) return {};
  s.vote_for_given = flags.origin("--vote-for") != Origin::kDefault;
  if (!s.regions.empty()) drop_quorum_of_file(flags, s);
  if (s.pre_deploy && flags.origin("--vote") == Origin::kFile) s.vote = false;  // a voter exits 0 without a quorum
  if (args == nullptr) return {};
  if (std::string wrong = args->deployed ? invalid_deployed(flags, s) : ""; !wrong.empty()) return wrong;
  if (s.post_deploy) resolve_post_deploy(flags, s, *args);
  return s.pre_deploy ? resolve_pre_deploy(flags, s, *args) : "";
}

}  // namespace syzygy::cli
