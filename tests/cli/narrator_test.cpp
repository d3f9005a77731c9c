// What a waiting client writes where no terminal is.
#include "client/cli/output/progress_reporter.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>

namespace syzygy::cli {
namespace {

std::string written(const std::function<void(ProgressReporter&)>& speak) {
  ProgressReporter reporter(false, 80);
  testing::internal::CaptureStderr();
  speak(reporter);
  return testing::internal::GetCapturedStderr();
}

TEST(Narrator, WhatIsSaidAgainAndAgainIsWrittenOnce) {
  const std::string once = written([](ProgressReporter& reporter) {
    for (int i = 0; i < 100; ++i) reporter.info("blocked by the old applier");
  });
  EXPECT_EQ(once, "syzygy: blocked by the old applier\n");
}

TEST(Narrator, WhatIsSaidAfterSomethingElseIsWritten) {
  const std::string all = written([](ProgressReporter& reporter) {
    reporter.warn("lost the daemon");
    reporter.info("the daemon answers");
    reporter.warn("lost the daemon");
    reporter.set_status("2 of 3 here");
    reporter.warn("lost the daemon");
  });
  EXPECT_EQ(all,
            "syzygy: warning: lost the daemon\nsyzygy: the daemon answers\nsyzygy: warning: lost the daemon\n"
            "syzygy: 2 of 3 here\nsyzygy: warning: lost the daemon\n");
}

}  // namespace
}  // namespace syzygy::cli
