#include "transport/grpc/activity.h"

#include <utility>

#include "syzygy/v1/activity.grpc.pb.h"
#include "transport/grpc/unary_call.h"
#include "transport/wire/activity.h"
#include "transport/wire/request.h"

namespace syzygy::transport {
namespace {

class ActivityCalls final : public v1::Activity::CallbackService {
 public:
  explicit ActivityCalls(Context& context) : context_(context) {}

  grpc::ServerUnaryReactor* ReportActivity(grpc::CallbackServerContext* call, const v1::ReportActivityRequest* request,
                                           v1::ReportActivityResponse* /*response*/) override {
    return UnaryCall::serve(context_, call, [&](const UnaryCall::Ptr& unary) {
      auto report = wire::to_report(*request);
      if (!report) return unary->fail(report.error());
      context_.service.report_activity(caller_of(context_, *call), request->target(), *std::move(report),
                                       [unary](const Result<void>& stored) {
                                         if (!stored) return unary->fail(stored.error());
                                         unary->reply([]() -> Result<void> { return {}; });
                                       });
    });
  }

  grpc::ServerUnaryReactor* ListActivity(grpc::CallbackServerContext* call, const v1::ListActivityRequest* request,
                                         v1::ListActivityResponse* response) override {
    return UnaryCall::serve(context_, call, [&](const UnaryCall::Ptr& unary) {
      unary->reply([this, caller = caller_of(context_, *call), request, response]() -> Result<void> {
        const auto page = SYZYGY_TRY(context_.service.list_activity(caller, request->target(), request->page_token(),
                                                                    wire::page_size(request->page_size())));
        *response = wire::to_activity_response(page);
        return {};
      });
    });
  }

 private:
  Context& context_;
};

}  // namespace

std::unique_ptr<grpc::Service> make_activity(Context& context) { return std::make_unique<ActivityCalls>(context); }

}  // namespace syzygy::transport
