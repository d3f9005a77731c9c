// submit.h - handles a unary call that is one command for a target. Thread-safe.
#pragma once

#include <utility>

#include "transport/grpc/context.h"
#include "transport/grpc/unary_call.h"
#include "transport/wire/request.h"
#include "transport/wire/response.h"

namespace syzygy::transport {

template <class Request, class Response>
grpc::ServerUnaryReactor* submit(Context& context, grpc::CallbackServerContext* call, const Request& request,
                                 Response* response) {
  return UnaryCall::serve(context, call, [&](const UnaryCall::Ptr& unary) {
    auto command = wire::to_command(request);
    if (!command) return unary->fail(command.error());
    context.service.submit(
        caller_of(context, *call), command->target, std::move(command->command),
        [unary, response](Result<engine::TargetAnswer> answer) {
          if (!answer) return unary->fail(answer.error());
          unary->reply([response, answer = *std::move(answer)] { return wire::to_response(answer, response); });
        });
  });
}

}  // namespace syzygy::transport
