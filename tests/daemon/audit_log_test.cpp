// The audit log in a store: one chain for all daemons, and what was done to it shows.
#include "daemon/audit_log.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>

#include "store/memory.h"

namespace syzygy::daemon {
namespace {

access::AuditEntry asked(const std::string& what, const std::string& detail = {}) {
  access::AuditEntry deed;
  deed.what = what;
  deed.target = "orders";
  deed.identity = "alice";
  deed.detail = detail;
  return deed;
}

std::uint64_t record(AuditLog& log, access::AuditEntry deed) {
  std::promise<std::uint64_t> sequence;
  log.record(std::move(deed), [&](const Result<std::uint64_t>& done) { sequence.set_value(done.value_or(999)); });
  return sequence.get_future().get();
}

// Empty: the chain is whole.
std::string checked(AuditLog& log) {
  access::ChainCheck chain;
  const auto all = log.read(0, 1'000);
  for (const access::AuditEntry& deed : all->entries) {
    if (std::string wrong = chain.next(deed); !wrong.empty()) return wrong;
  }
  return chain.end(all->last, all->hash);
}

TEST(AuditLog, TwoDaemonsWriteOneChain) {
  store::MemoryStore store;
  AuditLog a(store);
  AuditLog b(store);
  EXPECT_EQ(checked(a), "");
  EXPECT_EQ(record(a, asked("sever")), 1U);
  EXPECT_EQ(record(b, asked("resolve")), 2U);
  std::promise<void> all;
  std::atomic<int> left = 200;
  for (int i = 0; i < 200; ++i) {
    (i % 2 == 0 ? a : b).record(asked("gate"), [&](const Result<std::uint64_t>& done) {
      EXPECT_TRUE(done);
      if (--left == 0) all.set_value();
    });
  }
  all.get_future().wait();
  EXPECT_EQ(checked(a), "");
  EXPECT_EQ(a.read(0, 1'000)->last, 202U);
  EXPECT_EQ(a.read(200, 10)->entries.size(), 2U);
}

TEST(AuditLog, ABrokenGlassIsWrittenDownOnce) {
  store::MemoryStore store;
  {
    AuditLog log(store);
    EXPECT_EQ(record(log, asked("break-glass", "break-glass-1")), 1U);
    EXPECT_EQ(record(log, asked("break-glass", "break-glass-1")), 0U);
  }
  AuditLog log(store);
  EXPECT_EQ(record(log, asked("break-glass", "break-glass-1")), 0U);
  EXPECT_EQ(record(log, asked("break-glass", "break-glass-2")), 2U);
}

// Rewrites the log's record in the store, or its history, as somebody would who wants to hide something.
TEST(AuditLog, AChangeAndAMissingEndShow) {
  const auto filled = [](store::MemoryStore& store) {
    AuditLog log(store);
    for (const char* what : {"sever", "done", "resolve", "done"}) record(log, asked(what));
  };
  const auto copy_of = [](store::Store& from, std::uint64_t up_to, std::uint64_t changed, std::uint64_t left_out) {
    auto to = std::make_unique<store::MemoryStore>();
    const auto rows = from.history("audit", 0, 100);
    const auto loaded = from.load("audit");
    store::Change change;
    change.key = "audit";
    change.bytes = (*loaded)->bytes;
    for (const store::HistoryRow& row : *rows) {
      if (row.revision > up_to || row.revision == left_out) continue;
      change.history.push_back(row);
      if (row.revision != changed) continue;
      auto deed = access::decode_audit_entry(row.bytes);
      deed->identity = "bob";
      change.history.back().bytes = access::encode(*deed);
    }
    EXPECT_TRUE(to->commit({&change, 1}));
    return to;
  };
  store::MemoryStore store;
  filled(store);
  const auto found = [&](std::uint64_t up_to, std::uint64_t changed, std::uint64_t left_out) {
    const auto other = copy_of(store, up_to, changed, left_out);
    AuditLog log(*other);
    return checked(log);
  };
  EXPECT_EQ(found(4, 0, 0), "");
  EXPECT_NE(found(4, 2, 0).find("entry 3 does not match the hash of entry 2"), std::string::npos) << found(4, 2, 0);
  EXPECT_NE(found(4, 4, 0).find("entry 4, the newest, was changed"), std::string::npos) << found(4, 4, 0);
  EXPECT_NE(found(4, 0, 2).find("entry 3 follows entry 1"), std::string::npos) << found(4, 0, 2);
  EXPECT_NE(found(3, 0, 0).find("the newest entries are missing"), std::string::npos) << found(3, 0, 0);
  EXPECT_NE(found(4, 0, 1).find("the oldest entries are missing"), std::string::npos) << found(4, 0, 1);
}

TEST(AuditLog, AfterItsEndNothingIsTaken) {
  store::MemoryStore store;
  AuditLog log(store);
  log.stop();
  EXPECT_EQ(record(log, asked("sever")), 999U);
}

}  // namespace
}  // namespace syzygy::daemon
