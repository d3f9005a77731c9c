// crash_report.h - tells the user that the program has died from a fault of its own.
//
// After SIGSEGV, SIGBUS, SIGILL, SIGFPE or SIGABRT, one line goes to standard error. The process then dies from the
// same signal, so its exit status and its core dump are as they would be without the report. A sanitizer's build keeps
// the sanitizer's report instead.
#pragma once

#include <string_view>

namespace syzygy {

// Call it once, before the first thread starts. `advice` is a sentence that says how to continue.
void report_crashes(std::string_view program, std::string_view advice);

}  // namespace syzygy
