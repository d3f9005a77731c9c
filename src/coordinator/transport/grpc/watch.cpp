#include "transport/grpc/watch.h"

#include <grpcpp/impl/codegen/proto_utils.h>

#include <exception>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "transport/grpc/status.h"
#include "transport/wire/backlog.h"
#include "transport/wire/response.h"
#include "transport/wire/update_cache.h"

namespace syzygy::transport {
namespace {

// The common part of both streams. `Queue` collects updates and produces messages. Its put() and take() run under the
// stream's mutex; encode(), which may be expensive, runs outside it.
//
// An engine thread puts an update and schedules a fan-out task, unless one is scheduled or a write is in flight. That
// task, or the completion of the write, takes the next item and writes it. Finish() is called exactly once, and never
// during a write. A heartbeat is written only when the queue is empty.
template <class Message, class Queue>
class Stream final : public grpc::ServerWriteReactor<Message>,
                     public Parked,
                     public std::enable_shared_from_this<Stream<Message, Queue>> {
 public:
  static std::shared_ptr<Stream> start(Context& context, const grpc::CallbackServerContext& call) {
    std::shared_ptr<Stream> stream(new Stream(context));
    stream->self_ = stream;
    context.streams.fetch_add(1, std::memory_order_relaxed);
    (void)context.open_calls.enter();  // if it is closed, parking is too, and ends the stream
    context.parking.add(stream, credential_of(context, call));
    return stream;
  }

  // The sinks do not own the stream, because the stream owns their subscription.
  engine::Engine::OnUpdate update_sink() {
    return [weak = this->weak_from_this()](const engine::Update& update) {
      if (const auto self = weak.lock()) self->put([&] { self->queue_.put(update, self->context_.gaps); });
    };
  }
  api::Heartbeats::Sink heartbeat_sink(bool wanted) {
    if (!wanted) return {};
    return [weak = this->weak_from_this()](const api::Heartbeat& heartbeat) {
      if (const auto self = weak.lock()) self->put([&] { api::supersede(self->heartbeat_, heartbeat); });
    };
  }

  // Attaches the subscription, or ends the stream with its error.
  void feed(Result<engine::SubscriptionPtr> subscription) {
    if (!subscription) return end(subscription.error());
    const std::lock_guard lock(mutex_);
    // Ended meanwhile: the subscription ends when `subscription` goes out of scope, after the lock.
    if (!ending_) subscription_ = *std::move(subscription);
  }

  void end(const Error& error) override { finish(to_status(error)); }

  void OnCancel() override { finish(grpc::Status::CANCELLED); }

  void OnWriteDone(bool ok) override {
    if (ok) {
      write_next();
    } else {
      finish(grpc::Status::CANCELLED, true);
    }
  }

  void OnDone() override {
    context_.parking.remove(this);
    context_.streams.fetch_sub(1, std::memory_order_relaxed);
    std::shared_ptr<Stream> last;
    {
      // The lock orders the destruction after an OnCancel() on another thread.
      const std::lock_guard lock(mutex_);
      last = std::move(self_);
    }
    context_.open_calls.leave();
  }

 private:
  explicit Stream(Context& context) : context_(context), shard_(context.fanout.next_shard()) {}

  // Runs `enqueue` under the mutex, and schedules a write.
  template <class Enqueue>
  void put(const Enqueue& enqueue) {
    {
      const std::lock_guard lock(mutex_);
      if (ending_) return;
      enqueue();
      if (busy_) return;
      busy_ = true;
    }
    context_.fanout.post(shard_, [self = this->shared_from_this()] { self->write_next(); });
  }

  // REQUIRES: this caller holds `busy_`, and no write is in flight.
  void write_next() {
    std::optional<typename Queue::Item> item;
    std::optional<api::Heartbeat> heartbeat;
    std::optional<grpc::Status> ending;
    {
      const std::lock_guard lock(mutex_);
      if (ending_) {
        ending = ending_;
      } else {
        item = queue_.take();
        if (!item) heartbeat = std::exchange(heartbeat_, std::nullopt);
        if (!item && !heartbeat) {
          busy_ = false;
          message_ = {};
        }
      }
    }
    if (ending) return this->Finish(*ending);
    if (!item && !heartbeat) return;
    try {
      if (item) Queue::encode(context_, *item, &message_);
      if (heartbeat) Queue::encode(*heartbeat, &message_);
    } catch (const std::exception& e) {
      return finish({grpc::StatusCode::INTERNAL, std::string("The state could not be written: ") + e.what() +
                                                     ". Report this as a bug, with the daemon's version and log."},
                    true);
    }
    this->StartWrite(&message_);
  }

  // The first status wins. The holder of `busy_` calls Finish(); during a write, its completion does.
  void finish(grpc::Status status, bool holds_busy = false) {
    engine::SubscriptionPtr subscription;  // ends outside of the lock: its destructor waits for a put() that runs
    {
      const std::lock_guard lock(mutex_);
      if (!ending_) ending_ = std::move(status);
      status = *ending_;
      subscription = std::move(subscription_);
      queue_ = {};
      if (busy_ && !holds_busy) return;
      busy_ = true;
    }
    subscription.reset();
    this->Finish(status);
  }

  Context& context_;
  const std::size_t shard_;
  std::mutex mutex_;
  Queue queue_;
  std::optional<api::Heartbeat> heartbeat_;
  bool busy_ = false;                   // a write is scheduled or in flight, or the stream has finished
  std::optional<grpc::Status> ending_;  // set: no more updates
  engine::SubscriptionPtr subscription_;
  Message message_;  // of the write in flight
  std::shared_ptr<Stream> self_;
};

// Updates of one target, in order.
struct TargetQueue {
  using Item = wire::Unsent;
  wire::Backlog backlog;

  void put(const engine::Update& update, std::atomic<std::uint64_t>& gaps) {
    gaps.fetch_add(backlog.put(update), std::memory_order_relaxed);
  }

  std::optional<Item> take() { return backlog.take(); }

  // Shared, not copied: a slice keeps its bytes alive for as long as gRPC needs them.
  static void encode(Context& context, const Item& item, grpc::ByteBuffer* message) {
    std::vector<grpc::Slice> slices;
    for (wire::Bytes& piece : context.updates.encode(item)) {
      auto* held = new wire::Bytes(std::move(piece));
      slices.emplace_back(
          const_cast<char*>((*held)->data()), (*held)->size(),
          [](void* bytes) { delete static_cast<wire::Bytes*>(bytes); }, held);
    }
    *message = grpc::ByteBuffer(slices.data(), slices.size());
  }

  static void encode(const api::Heartbeat& heartbeat, grpc::ByteBuffer* message) {
    v1::WatchTargetResponse response;
    *response.mutable_heartbeat() = wire::to_proto(heartbeat);
    const grpc::Slice slice(response.SerializeAsString());
    *message = grpc::ByteBuffer(&slice, 1);
  }
};

// Keeps only the newest state of each target.
struct SummaryQueue {
  using Item = engine::TargetStatePtr;
  std::map<TargetName, engine::TargetStatePtr> newest;

  void put(const engine::Update& update, std::atomic<std::uint64_t>& /*gaps*/) {
    newest[update.state->record.target] = update.state;
  }

  std::optional<Item> take() {
    if (newest.empty()) return std::nullopt;
    return std::move(newest.extract(newest.begin()).mapped());
  }

  static void encode(Context& /*context*/, const Item& item, v1::WatchTargetsResponse* message) {
    message->Clear();
    *message->mutable_target() = wire::to_summary(*item);
  }

  static void encode(const api::Heartbeat& heartbeat, v1::WatchTargetsResponse* message) {
    message->Clear();
    *message->mutable_heartbeat() = wire::to_proto(heartbeat);
  }
};

}  // namespace

grpc::ServerWriteReactor<grpc::ByteBuffer>* watch_target(Context& context, grpc::CallbackServerContext* call,
                                                         const grpc::ByteBuffer& request) {
  say_version(*call);
  const auto stream = Stream<grpc::ByteBuffer, TargetQueue>::start(context, *call);
  v1::WatchTargetRequest asked;
  grpc::ByteBuffer bytes(request);
  if (!grpc::SerializationTraits<v1::WatchTargetRequest>::Deserialize(&bytes, &asked).ok()) {
    stream->end({ErrorCode::kInvalidArgument,
                 "REQUEST_MALFORMED",
                 "The request is not a WatchTargetRequest. Generate the client from this daemon's .proto files.",
                 {},
                 {}});
    return stream.get();
  }
  stream->feed(context.service.watch(caller_of(context, *call), asked.target(), asked.epoch(),
                                     Revision(asked.revision()), stream->update_sink(),
                                     stream->heartbeat_sink(asked.heartbeats())));
  return stream.get();
}

grpc::ServerWriteReactor<v1::WatchTargetsResponse>* watch_targets(Context& context, grpc::CallbackServerContext* call,
                                                                  const v1::WatchTargetsRequest& request) {
  say_version(*call);
  const auto stream = Stream<v1::WatchTargetsResponse, SummaryQueue>::start(context, *call);
  // Tells the caller that the watch is active, since the first update may be hours away. gRPC sends it after this
  // function returns, by which time the subscription exists.
  stream->StartSendInitialMetadata();
  stream->feed(context.service.watch_all(caller_of(context, *call), request.prefix(), stream->update_sink(),
                                         stream->heartbeat_sink(request.heartbeats())));
  return stream.get();
}

}  // namespace syzygy::transport
