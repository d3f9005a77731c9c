// unary_call.h - a unary call, ended by its response, cancellation, deadline or shutdown, whichever comes first.
//
// It lives as long as gRPC or an engine callback refers to it. A response that arrives after the call has ended is
// dropped; anything committed for it stays committed. Thread-safe.
#pragma once

#include <grpcpp/support/server_callback.h>

#include <atomic>
#include <functional>
#include <memory>

#include "base/result.h"
#include "transport/grpc/context.h"
#include "transport/grpc/parking.h"

namespace syzygy::transport {

class UnaryCall final : public grpc::ServerUnaryReactor, public Parked, public std::enable_shared_from_this<UnaryCall> {
 public:
  using Ptr = std::shared_ptr<UnaryCall>;

  // Starts a call and passes it to `handle`, which must see that it ends. A stopping server refuses it instead.
  template <class Handle>
  static UnaryCall* serve(Context& context, grpc::CallbackServerContext* call, const Handle& handle) {
    const Ptr unary = start(context, *call);
    if (!unary->refused_) handle(unary);
    return unary.get();
  }
  // Serves a call whose `write` may block on the store. It uses a separate thread, so that it cannot delay replies.
  static UnaryCall* serve_read(Context& context, grpc::CallbackServerContext* call,
                               std::function<Result<void>(const api::Caller&)> write);

  // `write` fills in the response on a fan-out thread, unless the call has ended.
  using Write = std::move_only_function<Result<void>()>;
  void reply(Write write);
  void fail(const Error& error);

  // Registers a call that will wait, so that shutdown or a revoked token can end it.
  void park(const grpc::CallbackServerContext& call) {
    context_.parking.add(shared_from_this(), credential_of(context_, call));
  }
  // Sets the engine wait to cancel if the call ends first.
  void waits_as(engine::WaitId wait);
  void end(const Error& error) override;

  void OnCancel() override;
  void OnDone() override;

 private:
  explicit UnaryCall(Context& context)
      : context_(context), shard_(context.fanout.next_shard()), refused_(!context.open_calls.enter()) {}
  static Ptr start(Context& context, grpc::CallbackServerContext& call);
  void answer_on(Fanout& threads, Write write);
  void cancel_wait();
  bool claim() { return !ended_.exchange(true); }

  Context& context_;
  const std::size_t shard_;
  const bool refused_;
  std::atomic<bool> ended_{false};
  std::atomic<engine::WaitId> wait_{0};
  Ptr self_;  // gRPC's reference, until OnDone()
};

}  // namespace syzygy::transport
