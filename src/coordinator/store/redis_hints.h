// redis_hints.h - receives the hints that other users of the store publish, on its own thread and connection. It
// reconnects after a failure; hints published meanwhile are lost, which store.h allows.
//
// A message is "HANDLE EPOCH:COUNTER:COMMIT KEY". Messages with our own handle are ignored. Threads: any. The callback
// runs on the internal thread, and set() waits for a running callback.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>

#include "store/redis_route.h"
#include "store/store.h"

namespace syzygy::store {

class RedisHints {
 public:
  // Subscribes to `channel`. The route must outlive this object.
  RedisHints(RedisRoute& route, std::string channel, std::string handle);
  ~RedisHints();  // joins the thread
  RedisHints(const RedisHints&) = delete;
  RedisHints& operator=(const RedisHints&) = delete;

  void set(Hint hint);
  // Waits until the subscription is active, so that later messages are not missed, or until the deadline.
  void wait_until_heard(RedisDeadline deadline);

 private:
  void run();
  void listen(RedisConnection& connection);
  void take(const redisReply& message);
  bool stopped();

  RedisRoute& route_;
  const std::string channel_;
  const std::string handle_;

  std::mutex hint_mutex_;  // held while the hint runs
  Hint hint_;

  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  std::shared_ptr<RedisConnection> connection_;  // set while listening
  bool hears_ = false;
  bool stop_ = false;

  std::thread thread_;
};

}  // namespace syzygy::store
