#include "transport/grpc/audit.h"

#include "syzygy/v1/audit.grpc.pb.h"
#include "transport/grpc/unary_call.h"
#include "transport/wire/request.h"
#include "transport/wire/response.h"

namespace syzygy::transport {
namespace {

void write_audit_entry(const access::AuditEntry& entry, v1::Deed* out) {
  out->set_sequence(entry.sequence);
  out->set_before(entry.before);
  *out->mutable_at() = wire::to_proto(entry.at);
  out->set_what(entry.what);
  out->set_identity(entry.identity);
  out->set_address(entry.address);
  out->set_actor(entry.actor);
  out->set_target(entry.target);
  out->set_reason(entry.reason);
  out->set_detail(entry.detail);
  out->set_revision(entry.revision);
  out->set_answers(entry.answers);
}

class Audit final : public v1::Audit::CallbackService {
 public:
  explicit Audit(Context& context) : context_(context) {}

  grpc::ServerUnaryReactor* ListDeeds(grpc::CallbackServerContext* call, const v1::ListDeedsRequest* request,
                                      v1::ListDeedsResponse* response) override {
    return UnaryCall::serve_read(context_, call, [this, request, response](const api::Caller& caller) -> Result<void> {
      const auto found =
          SYZYGY_TRY(context_.service.audit_entries(caller, request->after(), wire::page_size(request->page_size())));
      for (const access::AuditEntry& entry : found.entries) write_audit_entry(entry, response->add_entries());
      response->set_last(found.last);
      response->set_hash(found.hash);
      return {};
    });
  }

 private:
  Context& context_;
};

}  // namespace

std::unique_ptr<grpc::Service> make_audit(Context& context) { return std::make_unique<Audit>(context); }

}  // namespace syzygy::transport
