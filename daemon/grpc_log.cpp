#include "daemon/grpc_log.h"

#include <cstdio>
#include <string_view>

#include "base/name.h"
#include "daemon/log.h"

#ifdef SYZYGY_GRPC_LOGS_THROUGH_ABSEIL
#include <absl/base/no_destructor.h>
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink_registry.h>
#else
#include <grpc/support/log.h>
#endif

namespace syzygy::daemon {
namespace {

void log_from_grpc(std::string_view message) { log::debug(ascii_excerpt(message, 500), {{"part", "grpc"}}); }

}  // namespace

#ifdef SYZYGY_GRPC_LOGS_THROUGH_ABSEIL

void take_over_grpc_log() {
  class Sink final : public absl::LogSink {
    void Send(const absl::LogEntry& entry) override { log_from_grpc(entry.text_message()); }
  };
  static absl::NoDestructor<Sink> sink;  // gRPC's threads outlive main()
  absl::InitializeLog();
  absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
  absl::AddLogSink(sink.get());
}

#else

void take_over_grpc_log() {
  gpr_set_log_function([](gpr_log_func_args* entry) {
    if (std::string_view(entry->message).starts_with("assertion failed"))
      std::fprintf(stderr, "%s:%d: %s\n", entry->file, entry->line, entry->message);
    log_from_grpc(entry->message);
  });
}

#endif

}  // namespace syzygy::daemon
