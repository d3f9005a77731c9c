// syzygy wait: checks the flags, and chooses what to wait for.
#include <fstream>
#include <iostream>
#include <iterator>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "workflow/release/awaited.h"
#include "workflow/release/image_check.h"
#include "workflow/release/wait.h"

namespace syzygy::cli {
namespace {

constexpr std::size_t kStepsBytesMax = 8 << 20;

Result<std::vector<std::string>> read_steps(const std::string& file) {
  std::string text;
  const auto take = [&](std::istream& in) {
    text.assign(std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>());
    return !in.bad();
  };
  std::ifstream in;
  if (file != "-") in.open(file, std::ios::binary);
  if (file != "-" ? !in || !take(in) : !take(std::cin)) {
    return failure(ErrorCode::kInvalidArgument, "STEPS_FILE",
                   "--steps-file " + escape_controls(file) + " cannot be read; check the path and its permissions");
  }
  if (text.size() > kStepsBytesMax) {
    return failure(ErrorCode::kInvalidArgument, "STEPS_FILE",
                   "--steps-file " + escape_controls(file) + " is larger than 8 MiB; check the path");
  }
  if (text.find_first_not_of(" \t\r\n") == std::string::npos) {
    return failure(
        ErrorCode::kInvalidArgument, "STEPS_FILE",
        "--steps-file is empty, so the command that writes it has probably failed. Check that command's errors.");
  }
  return workflow::steps_in(text);
}

}  // namespace

Exit run_command(const Context& context, const WaitArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.target, "--target", "orders-prod"));
  if (s.pre_deploy && s.post_deploy) {
    return exit_with(kExitUsage,
                     "--pre-deploy and --post-deploy are mutually exclusive; omit both to wait for all migrations");
  }
  if (args.plan_hash.empty() && args.steps_file.empty()) {
    SYZYGY_TRY(require(s.dir, "--dir", "migrations"));
    SYZYGY_TRY(wait_for_directory(context, args, connector(context)));
    return kExitOk;
  }
  SYZYGY_TRY(skip_image_check(args, "only --dir lists its migrations"));
  if (args.plan_hash.empty()) {
    auto steps = SYZYGY_TRY(or_exit(kExitUsage, read_steps(args.steps_file)));
    SYZYGY_TRY(wait_for_steps(context, args, connector(context), std::move(steps)));
  } else {
    SYZYGY_TRY(wait_for_run(context, args, connector(context)));
  }
  return kExitOk;
}

}  // namespace syzygy::cli
