#include "base/crash_report.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>

#include <array>
#include <string>
#include <vector>

#include "base/sanitized.h"
#include "base/version.h"

namespace syzygy {
namespace {

// Calls itself until the stack ends.
int exhaust_stack(const volatile char* outer) {
  std::array<volatile char, 4096> frame{};
  frame.front() = *outer;
  return frame.front() == 'x' ? 0 : exhaust_stack(frame.data()) + frame.back();
}

void start_reporting() {
  const rlimit no_core{0, 0};
  ::setrlimit(RLIMIT_CORE, &no_core);
  report_crashes("program", "Start it again.");
}

std::string crash_line(const std::string& fault) {
  return "program " + std::string(kVersion) + ": internal error \\(" + fault + "\\)\\. Start it again\\. .*bug\\.\n$";
}

// A sanitizer prints its own report instead.
void expect_crash(void (*crash)(), int signal, const std::string& line) {
  if (kSanitized) {
    EXPECT_DEATH((start_reporting(), crash()), "");
  } else {
    EXPECT_EXIT((start_reporting(), crash()), testing::KilledBySignal(signal), line);
  }
}

TEST(CrashReportDeathTest, ReportsAnExhaustedStack) {
  expect_crash([] { exhaust_stack(""); }, SIGSEGV, "^" + crash_line("segmentation fault"));
}

TEST(CrashReportDeathTest, ReportsAFailedAssertionOfTheStandardLibrary) {
  expect_crash([] { static_cast<void>(std::vector<int>().front()); }, SIGABRT, crash_line("aborted"));
}

}  // namespace
}  // namespace syzygy
