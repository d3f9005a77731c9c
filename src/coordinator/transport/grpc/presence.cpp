#include "transport/grpc/presence.h"

#include <utility>

#include "syzygy/v1/syzygy.grpc.pb.h"
#include "transport/grpc/submit.h"
#include "transport/wire/gate_response.h"

namespace syzygy::transport {
namespace {

class PresenceCalls final : public v1::Presence::CallbackService {
 public:
  explicit PresenceCalls(Context& context) : context_(context) {}

  grpc::ServerUnaryReactor* Attend(grpc::CallbackServerContext* call, const v1::AttendRequest* request,
                                   v1::AttendResponse* response) override {
    return submit(context_, call, *request, response);
  }
  grpc::ServerUnaryReactor* SetGate(grpc::CallbackServerContext* call, const v1::SetGateRequest* request,
                                    v1::SetGateResponse* response) override {
    return submit(context_, call, *request, response);
  }
  grpc::ServerUnaryReactor* ListPresences(grpc::CallbackServerContext* call, const v1::ListPresencesRequest* request,
                                          v1::ListPresencesResponse* response) override {
    return UnaryCall::serve(context_, call, [&](const UnaryCall::Ptr& unary) {
      context_.service.get(caller_of(context_, *call), request->target(), "", Revision{}, Duration{0},
                           [unary, response, after = request->after(),
                            size = wire::page_size(request->page_size())](Result<engine::TargetStatePtr> state) {
                             if (!state) return unary->fail(state.error());
                             unary->reply([response, after, size, state = *std::move(state)]() -> Result<void> {
                               *response = wire::to_presences(*state, after, size);
                               return {};
                             });
                           });
    });
  }
  grpc::ServerUnaryReactor* CheckRelease(grpc::CallbackServerContext* call, const v1::CheckReleaseRequest* request,
                                         v1::CheckReleaseResponse* response) override {
    return UnaryCall::serve(context_, call, [&](const UnaryCall::Ptr& unary) {
      auto query = wire::to_query(*request);
      if (!query) return unary->fail(query.error());
      context_.service.check_release(
          caller_of(context_, *call), *std::move(query),
          [unary, response, release = request->release(),
           applied = request->has_applied()](Result<round::Compatibility> found) {
            if (!found) return unary->fail(found.error());
            unary->reply([response, release, applied, found = *std::move(found)]() -> Result<void> {
              *response = wire::to_check_response(found, release, applied);
              return {};
            });
          });
    });
  }

 private:
  Context& context_;
};

}  // namespace

std::unique_ptr<grpc::Service> make_presence(Context& context) { return std::make_unique<PresenceCalls>(context); }

}  // namespace syzygy::transport
