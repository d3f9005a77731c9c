// progress_reporter.h - prints messages and the current status. On a terminal the status is one line that is redrawn;
// otherwise a line is printed for each change, and at least once a minute.
//
// Writes to standard error, so that a wrapped command's output stays clean. Belongs to one thread.
#pragma once

#include <string>

#include "client/cpp/boot_clock.h"
#include "workflow/context.h"

namespace syzygy::cli {

class ProgressReporter final : public workflow::Reporter {
 public:
  using Clock = BootTime (*)();

  ProgressReporter(bool terminal, int columns, Clock now = BootClock::now);

  void info(const std::string& line) override;  // consecutive identical lines are printed once a minute
  void warn(const std::string& line) override;
  void set_status(const std::string& line) override;
  void show(const std::string& line) override;  // on a terminal only
  void tick() override;  // updates the elapsed time, and repeats the status in a log that has been silent

 private:
  void draw();
  void erase();
  [[nodiscard]] std::string waited() const;

  Clock now_;
  bool terminal_;
  std::size_t columns_;
  bool drawn_ = false;
  std::string line_;
  std::string shown_;
  std::string last_line_;  // the last permanent line
  BootTime since_;
  BootTime printed_at_;
};

}  // namespace syzygy::cli
