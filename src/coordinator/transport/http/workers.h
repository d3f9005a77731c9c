// workers.h - threads for the requests that would hold up an event loop, behind a bounded queue. Thread-safe.
#pragma once

#include <fmt/format.h>

#include <atomic>
#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <cstddef>
#include <functional>
#include <utility>

#include "transport/http/connection.h"

namespace syzygy::http {

class Workers {
 public:
  Workers(std::size_t threads, std::size_t queued_max) : queued_max_(queued_max), pool_(threads) {}

  // If the queue is full, it answers the ticket with 503 WORKERS_BUSY instead.
  void run(const Ticket& ticket, std::function<void()> job) {
    if (queued_.fetch_add(1) >= queued_max_) {
      queued_.fetch_sub(1);
      const auto detail = fmt::format("{} requests of this kind are already waiting. Try again.", queued_max_);
      return ticket.respond(respond_with(Problem{503, "WORKERS_BUSY", detail, {}, Duration{1'000}, {}}));
    }
    boost::asio::post(pool_, [this, job = std::move(job)] {
      job();
      queued_.fetch_sub(1);
    });
  }

  // Finishes the queued jobs.
  void join() { pool_.join(); }

 private:
  const std::size_t queued_max_;
  std::atomic<std::size_t> queued_ = 0;
  boost::asio::thread_pool pool_;
};

}  // namespace syzygy::http
