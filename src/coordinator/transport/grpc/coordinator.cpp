#include "transport/grpc/coordinator.h"

#include <exception>
#include <utility>

#include "syzygy/v1/syzygy.grpc.pb.h"
#include "transport/grpc/status.h"
#include "transport/grpc/submit.h"
#include "transport/grpc/unary_call.h"
#include "transport/grpc/watch.h"
#include "transport/wire/request.h"
#include "transport/wire/response.h"

namespace syzygy::transport {
namespace {

// The watch is written as bytes that all watchers share; everything else as messages.
using Base = v1::Coordinator::WithRawCallbackMethod_WatchTarget<v1::Coordinator::CallbackService>;
using Call = grpc::CallbackServerContext;
using Unary = grpc::ServerUnaryReactor;

class Coordinator final : public Base {
 public:
  explicit Coordinator(Context& context) : context_(context) {}

  Unary* Join(Call* call, const v1::JoinRequest* request, v1::JoinResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* Renew(Call* call, const v1::RenewRequest* request, v1::RenewResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* Confirm(Call* call, const v1::ConfirmRequest* request, v1::ConfirmResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* BeginStep(Call* call, const v1::BeginStepRequest* request, v1::BeginStepResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* Progress(Call* call, const v1::ProgressRequest* request, v1::ProgressResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* Report(Call* call, const v1::ReportRequest* request, v1::ReportResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* Leave(Call* call, const v1::LeaveRequest* request, v1::LeaveResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* Sever(Call* call, const v1::SeverRequest* request, v1::SeverResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* Resolve(Call* call, const v1::ResolveRequest* request, v1::ResolveResponse* response) override {
    return submit(context_, call, *request, response);
  }
  Unary* SetTarget(Call* call, const v1::SetTargetRequest* request, v1::SetTargetResponse* response) override {
    return submit(context_, call, *request, response);
  }

  Unary* Vote(Call* call, const v1::VoteRequest* request, v1::VoteResponse* response) override {
    return submit(context_, call, *request, response);
  }

  Unary* GetTarget(Call* call, const v1::GetTargetRequest* request, v1::GetTargetResponse* response) override {
    return UnaryCall::serve(context_, call, [&](const UnaryCall::Ptr& unary) {
      const auto wait = wire::to_duration(request->wait(), "wait");
      if (!wait) return unary->fail(wait.error());
      if (*wait > Duration{0}) unary->park(*call);
      const engine::WaitId parked = context_.service.get(
          caller_of(context_, *call), request->target(), request->epoch(), Revision(request->after_revision()),
          within_deadline(*wait, *call), [unary, response](Result<engine::TargetStatePtr> state) {
            if (!state) return unary->fail(state.error());
            unary->reply([response, state = *std::move(state)]() -> Result<void> {
              *response->mutable_target() = wire::to_proto(*state);
              return {};
            });
          });
      unary->waits_as(parked);
    });
  }

  Unary* ListTargets(Call* call, const v1::ListTargetsRequest* request, v1::ListTargetsResponse* response) override {
    return UnaryCall::serve_read(context_, call, [this, request, response](const api::Caller& caller) -> Result<void> {
      const std::size_t limit = wire::page_size(request->page_size());
      const auto page = SYZYGY_TRY(context_.service.list(caller, request->prefix(), request->page_token(), limit));
      *response = wire::to_proto(page, context_.service.health());
      return {};
    });
  }

  Unary* ListEvents(Call* call, const v1::ListEventsRequest* request, v1::ListEventsResponse* response) override {
    return UnaryCall::serve_read(context_, call, [this, request, response](const api::Caller& caller) -> Result<void> {
      const std::size_t limit = wire::page_size(request->page_size());
      const auto events =
          SYZYGY_TRY(context_.service.events(caller, request->target(), Revision(request->after_revision()), limit));
      for (const round::Event& event : events) *response->add_events() = wire::to_proto(event);
      if (events.size() < limit) return {};
      const auto next = SYZYGY_TRY(context_.service.events(caller, request->target(), events.back().revision, 1));
      response->set_more(!next.empty());
      return {};
    });
  }

  grpc::ServerWriteReactor<grpc::ByteBuffer>* WatchTarget(Call* call, const grpc::ByteBuffer* request) override {
    return watch_target(context_, call, *request);
  }
  grpc::ServerWriteReactor<v1::WatchTargetsResponse>* WatchTargets(Call* call,
                                                                   const v1::WatchTargetsRequest* request) override {
    return watch_targets(context_, call, *request);
  }

 private:
  Context& context_;
};

}  // namespace

std::unique_ptr<grpc::Service> make_coordinator(Context& context) { return std::make_unique<Coordinator>(context); }

}  // namespace syzygy::transport
