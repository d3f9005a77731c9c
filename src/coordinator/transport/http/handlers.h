// handlers.h - one function per HTTP operation, translating between HTTP and api::Service.
//
// Work that may block (reading pages from the store, parsing a large body) goes to two workers through a bounded queue;
// everything else runs on the calling thread. Owned by the server. Thread-safe.
#pragma once

#include <memory>

#include "api/service.h"
#include "transport/http/exchange.h"
#include "transport/http/loop.h"

namespace syzygy::http {

class Handlers final : public Handler {
 public:
  // Both must outlive it.
  Handlers(api::Service& service, Common& common);
  ~Handlers() override;

  void handle(Request request, const Ticket& ticket) override;
  void stop();  // waits for the workers; what was queued is still answered

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace syzygy::http
