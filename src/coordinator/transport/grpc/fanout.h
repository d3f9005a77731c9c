// fanout.h - a thread pool that writes responses, so that engine threads never do.
//
// One commit may answer 10,000 callers, at one system call each. Work in one shard runs in order on one thread; shards
// run in parallel. post() is thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

namespace syzygy::transport {

class Fanout {
 public:
  using Work = std::move_only_function<void()>;  // must not throw

  explicit Fanout(std::size_t threads);
  ~Fanout();  // runs the posted work, then joins
  Fanout(const Fanout&) = delete;
  Fanout& operator=(const Fanout&) = delete;

  // A shard for a new call or stream, in turn; post() takes it modulo the number of shards.
  std::size_t next_shard() { return next_.fetch_add(1, std::memory_order_relaxed); }
  void post(std::size_t shard, Work work);

 private:
  struct Shard {
    std::mutex mutex;
    std::condition_variable wake;
    std::vector<Work> waiting;
    bool stopping = false;
    std::thread thread;
  };
  static void run(Shard& shard);

  std::atomic<std::size_t> next_{0};
  std::vector<std::unique_ptr<Shard>> shards_;
};

}  // namespace syzygy::transport
