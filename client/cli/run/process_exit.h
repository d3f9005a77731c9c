// process_exit.h - exits the process without shutting gRPC down.
//
// Shutting gRPC down joins a dozen threads and takes several milliseconds, a tenth of a `migrate` with nothing to do,
// and frees nothing that the kernel would not. So objects that use gRPC are kept alive (keep()), and end() skips exit
// handlers and static destructors, which would destroy state that gRPC's threads still use. Callers must finish all
// external effects first: leave the round, close the result file and close database connections. Under a sanitizer the
// process shuts down normally, so that leaks are detected.
#pragma once

#include <memory>

namespace syzygy::cli {

// Keeps `what` alive until the process exits.
void keep(std::shared_ptr<void> what);

// The last call in main(). Returns `code` under a sanitizer, and otherwise does not return.
int end(int code);

// Sets whether a signal exits the process immediately. That is safe only while no other process depends on this one and
// nothing could be left half written. Otherwise the command sees the signal through its StopSource. Initially false.
void end_on_signal(bool anywhere);

// For the signal handler. Does not return if an immediate exit is allowed.
void end_if_signalled(int signal);

}  // namespace syzygy::cli
