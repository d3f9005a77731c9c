// progress_reporter.h - prints messages and the current status. On a terminal the status is one line that is redrawn;
// otherwise a line is printed for each change, and at least once a minute.
//
// Writes to standard error, so that a wrapped command's output stays clean. Belongs to one thread.
#pragma once

#include <memory>
#include <string>

#include "base/time.h"
#include "client/cpp/boot_clock.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

class ProgressReporter {
 public:
  explicit ProgressReporter(bool terminal, int columns);

  // Prints a permanent line. Consecutive identical lines, as from a polling loop, are printed once a minute.
  void info(const std::string& line);
  void warn(const std::string& line);

  // Sets the current status. An empty line clears it.
  void set_status(const std::string& line);

  // Shows a line that changes too often for a log, on a terminal only. It hides the status until it is cleared.
  void show(const std::string& line);

  // Call at least once a second. Updates the elapsed time, and repeats the status in a log that has been silent.
  void tick();

 private:
  void draw();
  void erase();
  [[nodiscard]] std::string waited() const;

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
