// log.h - one line per event to stderr, as logfmt or JSON, written by a thread of its own.
//
// If the queue is full, the oldest line is dropped, so that a full pipe cannot block the daemon. Callers must keep
// secrets out of the fields. Thread-safe between open() and close().
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/config.h"

namespace syzygy::daemon::log {

using Fields = std::initializer_list<std::pair<std::string_view, std::string>>;

void open(LogFormat format, LogLevel level);
void close();  // flushes the queue

void write(LogLevel level, std::string_view message, Fields fields = {});
inline void debug(std::string_view message, Fields fields = {}) { write(LogLevel::kDebug, message, fields); }
inline void info(std::string_view message, Fields fields = {}) { write(LogLevel::kInfo, message, fields); }
inline void warning(std::string_view message, Fields fields = {}) { write(LogLevel::kWarning, message, fields); }
inline void error(std::string_view message, Fields fields = {}) { write(LogLevel::kError, message, fields); }

// Formats a line without its newline, using `time` verbatim. Pure; exposed for tests.
std::string line(LogFormat format, std::string_view time, LogLevel level, std::string_view message, Fields fields);

}  // namespace syzygy::daemon::log
