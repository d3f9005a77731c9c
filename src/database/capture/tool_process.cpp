#include "capture/tool_process.h"

#include <algorithm>
#include <csignal>
#include <future>
#include <stop_token>

#include "base/escaping.h"
#include "base/process.h"
#include "base/shell.h"
#include "scratch/temporary_directory.h"

namespace syzygy::capture {
namespace {

constexpr std::size_t kToolOutputBytesMax = std::size_t{256} << 20;  // beyond it, the command is killed
constexpr std::size_t kToolOutputShownMax = 4'000;
constexpr int kSignalExitBase = 128;

// If this process dies, the kernel signals only the shell, which must then kill the tool.
constexpr std::string_view kToolLauncher =
    R"(trap 'kill -s KILL 0' USR1; unset PGHOSTADDR PGSERVICE; cd "$1" || exit; sh -c "$2")";

// One pass, so that a value cannot contain a placeholder.
std::string fill_placeholders(std::string_view command, const NamedValues& values) {
  std::string filled;
  while (!command.empty()) {
    const auto value = std::ranges::find_if(values, [&](const auto& one) { return command.starts_with(one.first); });
    filled += value == values.end() ? std::string(1, command.front()) : for_shell(value->second);
    command.remove_prefix(value == values.end() ? 1 : value->first.size());
  }
  return filled;
}

std::string last_lines(std::string_view output) {
  if (output.size() > kToolOutputShownMax) {
    output.remove_prefix(output.size() - kToolOutputShownMax);
    output.remove_prefix(output.find('\n') + 1);
  }
  return sanitize_text(output.substr(0, output.find_last_not_of(" \r\n") + 1));
}

}  // namespace

Result<ToolExit> call_tool(const Tool& tool, const ToolCall& call, const std::function<bool()>& poll) {
  const auto directory = SYZYGY_TRY(scratch::TemporaryDirectory::create());
  const std::vector<std::string> command{
      "sh",
      "-c",
      std::string(kToolLauncher) + (call.shows_output ? " >&2" : " 2>&1") + " & wait $!",
      "sh",
      tool.root.string(),
      fill_placeholders(call.command, {{"{id}", call.id}, {"{tmp}", directory->path().string()}})};
  const ProcessOptions process{.environment = call.environment,
                               .isolation = ProcessIsolation::kGroup,
                               .null_input = true,
                               .death_signal = SIGUSR1};
  std::stop_source stop;
  auto running = std::async(std::launch::async, [&] {
    return capture_output(command, process, {.bytes = kToolOutputBytesMax, .stop = stop.get_token()});
  });
  while (running.wait_for(Duration{0}) != std::future_status::ready && poll()) {
  }
  stop.request_stop();
  const auto ended = running.get();
  if (!ended) {
    return failure(ErrorCode::kUnavailable, "TOOL_NOT_STARTED", "could not start a shell: " + ended.error().message());
  }
  const int signal = ended->end == CapturedOutput::End::kSignalled ? ended->code : SIGKILL;
  return ToolExit{ended->end == CapturedOutput::End::kExited ? ended->code : kSignalExitBase + signal,
                  last_lines(ended->text), ended->text};
}

}  // namespace syzygy::capture
