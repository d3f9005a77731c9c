#include "client/cli/run/client_options.h"

#include <utility>

#include "base/version.h"

namespace syzygy::cli {

Result<ClientOptions> client_options(const Settings& settings) {
  auto endpoints = parse_endpoints(settings.daemon);
  if (!endpoints) return std::unexpected(std::move(endpoints.error()));
  ClientOptions options;
  options.endpoints = *std::move(endpoints);
  options.tls = settings.tls;
  options.ca_file = settings.ca_file;
  options.cert_file = settings.cert_file;
  options.key_file = settings.key_file;
  options.server_name = settings.server_name;
  options.token_file = settings.token_file;
  options.insecure_token = settings.insecure_token;
  options.connect_timeout = settings.connect_timeout;
  options.connect_at_once = true;
  options.user_agent = "syzygy/" + std::string(kVersion);
  return options;
}

}  // namespace syzygy::cli
