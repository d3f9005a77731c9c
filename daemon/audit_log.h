// audit_log.h - the audit log in the daemon's store: one record whose history rows form the hash chain
// (src/coordinator/access).
//
// Daemons that share a store append to the same chain by compare-and-swap. Owns one thread, which writes queued entries
// in batches. Thread-safe, but do not call stop() from a callback. The store must outlive it.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/auditor.h"
#include "store/store.h"

namespace syzygy::daemon {

class AuditLog final : public api::Auditor {
 public:
  explicit AuditLog(store::Store& store);
  ~AuditLog() override { stop(); }

  void record(access::AuditEntry entry, Recorded done) override;
  Result<Page> read(std::uint64_t after, std::size_t limit) override;
  void stop();  // writes the queued entries and rejects later ones

 private:
  using Asked = std::pair<access::AuditEntry, Recorded>;
  struct Head {
    std::optional<store::Version> version;  // nullopt: there is no log yet
    std::uint64_t last = 0;
    std::string hash;
  };
  static Result<Head> head_of(const std::optional<store::Loaded>& loaded);
  void run();
  void write(std::vector<Asked> batch);
  Result<std::vector<std::uint64_t>> append(std::vector<Asked>& batch);
  Result<void> scan_break_glass(const Head& head);

  store::Store& store_;
  std::set<std::string> glass_;  // break-glass runs already in the log, up to looked_to_
  std::uint64_t scanned_to_ = 0;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<Asked> waiting_;
  bool stopping_ = false;
  std::thread thread_;  // last: it uses the others
};

}  // namespace syzygy::daemon
