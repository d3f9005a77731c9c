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

}  // namespace syzygy::workflow
