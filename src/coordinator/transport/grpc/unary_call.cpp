#include "transport/grpc/unary_call.h"

#include <exception>
#include <utility>

#include "transport/grpc/status.h"

namespace syzygy::transport {

UnaryCall::Ptr UnaryCall::start(Context& context, grpc::CallbackServerContext& call) {
  say_version(call);
  Ptr unary(new UnaryCall(context));
  unary->self_ = unary;
  context.calls.fetch_add(1, std::memory_order_relaxed);
  if (unary->refused_) unary->fail(shutting_down());
  return unary;
}

UnaryCall* UnaryCall::serve_read(Context& context, grpc::CallbackServerContext* call,
                                 std::function<Result<void>(const api::Caller&)> write) {
  return serve(context, call, [&](const Ptr& unary) {
    unary->answer_on(context.reading, std::bind_front(std::move(write), caller_of(context, *call)));
  });
}

void UnaryCall::reply(Write write) { answer_on(context_.fanout, std::move(write)); }

void UnaryCall::answer_on(Fanout& threads, Write write) {
  if (!claim()) return;
  threads.post(shard_, [self = shared_from_this(), write = std::move(write)]() mutable {
    try {
      const Result<void> written = write();
      self->Finish(written ? grpc::Status::OK : to_status(written.error()));
    } catch (const std::exception& e) {
      self->Finish({grpc::StatusCode::INTERNAL, std::string("The response could not be written: ") + e.what() +
                                                    ". Report this as a bug, with the daemon's version and log."});
    }
  });
}

void UnaryCall::fail(const Error& error) {
  reply([error]() -> Result<void> { return std::unexpected(error); });
}

void UnaryCall::end(const Error& error) {
  fail(error);
  cancel_wait();
}

void UnaryCall::waits_as(engine::WaitId wait) {
  wait_ = wait;
  if (ended_) cancel_wait();  // it ended before the wait's ID was known
}

void UnaryCall::cancel_wait() {
  if (const engine::WaitId wait = wait_.exchange(0); wait != 0) context_.service.cancel(wait);
}

void UnaryCall::OnCancel() {
  if (!claim()) return;
  cancel_wait();
  Finish(grpc::Status::CANCELLED);
}

void UnaryCall::OnDone() {
  context_.parking.remove(this);
  claim();  // orders the destruction after an OnCancel() on another thread
  const std::shared_ptr<UnaryCall> last = std::move(self_);
  context_.open_calls.leave();
}

}  // namespace syzygy::transport
