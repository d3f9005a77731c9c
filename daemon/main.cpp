#include <cstdio>
#include <cstdlib>

#include "address/authorities.h"
#include "base/crash_report.h"
#include "base/standard_streams.h"
#include "daemon/config.h"
#include "daemon/run.h"
#include "notify/notifier.h"

int main(int argc, char** argv) {
  using namespace syzygy::daemon;
  syzygy::report_crashes("syzygyd", "Restart the daemon; it continues from its store.");
  syzygy::hold_standard_streams();  // before the first file
  hold_signals();                   // before the first thread
  syzygy::address::point_openssl_at_system_authorities();
  const Parsed parsed = parse(argc, argv, [](const char* name) { return std::getenv(name); });
  if (parsed.config && parsed.test_notify) return syzygy::notify::send_tests(parsed.config->receivers);
  if (parsed.config) return run(*parsed.config);
  if (parsed.store.kind != StoreCommand::Kind::kNone) return run_store_command(parsed.store);
  if (parsed.token.kind != TokenCommand::Kind::kNone) return run_token_command(parsed.token);
  if (!parsed.replay.empty()) return replay(parsed.replay);
  std::fputs(parsed.text.c_str(), parsed.code == 0 ? stdout : stderr);
  return parsed.code;
}
