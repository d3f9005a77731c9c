#include "base/crash_report.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

#include "base/sanitized.h"
#include "base/version.h"

namespace syzygy {
namespace {

// The line is composed in advance, because the handler must not allocate. It has no destructor, because a crash can
// follow exit().
struct CrashLine {
  int signal = 0;
  std::string_view fault;
  std::array<char, 400> text{};
  std::size_t size = 0;
};

constinit std::array<CrashLine, 5> crash_lines{{{SIGSEGV, "segmentation fault"},
                                                {SIGBUS, "bus error"},
                                                {SIGILL, "illegal instruction"},
                                                {SIGFPE, "arithmetic fault"},
                                                {SIGABRT, "aborted"}}};

// So that the handler also runs when the main thread has exhausted its stack.
std::array<std::byte, 64 << 10> crash_stack;

extern "C" void on_crash(int signal) {
  for (const CrashLine& line : crash_lines) {
    if (line.signal == signal) static_cast<void>(!::write(STDERR_FILENO, line.text.data(), line.size));
  }
  ::raise(signal);  // SA_RESETHAND has restored the default action
}

}  // namespace

void report_crashes(std::string_view program, std::string_view advice) {
  if (kSanitized) return;
  stack_t stack{};
  stack.ss_sp = crash_stack.data();
  stack.ss_size = crash_stack.size();
  ::sigaltstack(&stack, nullptr);

  struct sigaction action{};
  action.sa_handler = on_crash;
  action.sa_flags = SA_RESETHAND | SA_ONSTACK;
  for (CrashLine& line : crash_lines) {
    const std::string text = std::string(program) + " " + std::string(kVersion) + ": internal error (" +
                             std::string(line.fault) + "). " + std::string(advice) +
                             " Please report this message and the command as a bug.\n";
    line.size = std::min(text.size(), line.text.size());
    text.copy(line.text.data(), line.size);
    ::sigaction(line.signal, &action, nullptr);
  }
}

}  // namespace syzygy
