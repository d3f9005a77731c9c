#include "base/process.h"

#include <gtest/gtest.h>
#include <signal.h>

#include <thread>

namespace syzygy {
namespace {

using End = CapturedOutput::End;

CapturedOutput shell_output(const std::string& script, const ProcessOptions& options = {},
                            const CaptureLimits& limits = {}) {
  return capture_output({"sh", "-c", script}, options, limits).value();
}

TEST(Process, ReturnsAllOutputAndTheExitStatus) {
  const CapturedOutput output = shell_output("head -c 1000000 /dev/zero; exit 3");  // more than a pipe holds
  EXPECT_EQ(output.end, End::kExited);
  EXPECT_EQ(output.code, 3);
  EXPECT_EQ(output.text.size(), 1'000'000U);
}

TEST(Process, KeepsItsExitStatusBesideASupervisor) {
  const std::jthread supervisor([](const std::stop_token& stop) {
    for (int status = 0; !stop.stop_requested(); std::this_thread::yield()) EXPECT_LE(reap_any_child(status), 0);
  });
  for (int run = 0; run < 50; ++run) ASSERT_EQ(shell_output("exit 3").code, 3);
}

TEST(Process, ArgumentsAreNotInterpreted) {
  EXPECT_EQ(capture_output({"printf", "%s|", "a b", "$HOME", ""}, {})->text, "a b|$HOME||");
}

TEST(Process, ReportsWhyItCouldNotStart) {
  EXPECT_EQ(capture_output({"/nonexistent/tool"}, {}).error(), std::errc::no_such_file_or_directory);
  EXPECT_EQ(start_process({"/"}, {}).error(), std::errc::permission_denied);
}

TEST(Process, RedirectsToTheNullDevice) {
  EXPECT_EQ(shell_output("readlink /proc/$$/fd/0 /proc/$$/fd/2", {.null_input = true, .null_errors = true}).text,
            "/dev/null\n/dev/null\n");
}

TEST(Process, GetsAGroupOrASessionOnRequest) {
  const std::string script =
      "read -r pid _ _ _ group session _ </proc/$$/stat; echo $((pid == group)) $((pid == session))";
  EXPECT_EQ(shell_output(script).text, "0 0\n");
  EXPECT_EQ(shell_output(script, {.isolation = ProcessIsolation::kGroup}).text, "1 0\n");
  EXPECT_EQ(shell_output(script, {.isolation = ProcessIsolation::kSession}).text, "1 1\n");
}

TEST(Process, InheritsIgnoredSignalsExceptInASessionOfItsOwn) {
  const auto before = ::signal(SIGHUP, SIG_IGN);
  const CapturedOutput inheriting = shell_output("kill -HUP $$");
  const CapturedOutput isolated = shell_output("kill -HUP $$", {.isolation = ProcessIsolation::kSession});
  ::signal(SIGHUP, before);
  EXPECT_EQ(inheriting.end, End::kExited);
  EXPECT_EQ(isolated.end, End::kSignalled);
  EXPECT_EQ(isolated.code, SIGHUP);
}

TEST(Process, IsKilledAtEachLimit) {
  EXPECT_EQ(shell_output("printf 1234", {}, {.bytes = 4}).end, End::kExited);
  EXPECT_EQ(shell_output("printf 12345; exec sleep 600", {}, {.bytes = 4}).end, End::kTooLong);
  EXPECT_EQ(shell_output("exec sleep 600", {}, {.time = Duration{10}}).end, End::kTimedOut);
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(shell_output("exec sleep 600", {}, {.stop = stop.get_token()}).end, End::kStopped);
}

}  // namespace
}  // namespace syzygy
