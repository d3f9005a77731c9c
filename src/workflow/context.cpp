#include "workflow/context.h"

#include <pwd.h>
#include <unistd.h>

#include "base/process.h"

namespace syzygy::workflow {

std::string actor_of(const Config& config) {
  if (!config.actor.empty()) return config.actor;
  const passwd* user = ::getpwuid(::geteuid());
  return std::string(user != nullptr ? user->pw_name : "uid " + std::to_string(::geteuid())) + "@" + host_name();
}

Result<v1::GetTargetResponse> get_target(Client& client, const std::string& name, const Bound& bound) {
  v1::GetTargetRequest request;
  request.set_target(name);
  return client.get_target(request, bound);
}

}  // namespace syzygy::workflow
