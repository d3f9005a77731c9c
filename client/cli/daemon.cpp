#include "client/cli/daemon.h"

#include "client/cli/run/process_exit.h"
#include "workflow/daemon/convert.h"
#include "workflow/text/region_terms.h"

namespace syzygy::cli {

Attempt<std::shared_ptr<Client>> open_client(const Context& context) {
  auto options = client_options(context.settings);
  auto client = options ? Client::open(*std::move(options)) : std::unexpected(options.error());
  if (!client) return exit_with(client.error());
  keep(*client);
  return *client;
}

Result<std::vector<v1::TargetSummary>> known_targets(const Context& context, Client& client, bool with_archived) {
  std::vector<v1::TargetSummary> targets;
  v1::ListTargetsRequest request;
  request.set_page_size(1'000);
  while (true) {
    const auto page = SYZYGY_TRY(client.list_targets(request, context.call_bound()));
    for (const v1::TargetSummary& target : page.targets()) {
      if (with_archived || !target.archived()) targets.push_back(target);
    }
    if (page.next_page_token().empty()) return targets;
    request.set_page_token(page.next_page_token());
  }
}

Attempt<void> require_party(const Context& context) {
  const Settings& s = context.settings;
  if (s.party.empty()) return exit_with(kExitUsage, missing_party_text(s));
  if (is_listed(s)) return {};
  return exit_with(kExitUsage, unlisted_text(s));
}

}  // namespace syzygy::cli
