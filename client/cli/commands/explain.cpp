// syzygy explain [RULE]: describes a rule of lint or verify.
#include <fmt/format.h>

#include <cstdio>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "migration/rules/page.h"
#include "verify/rules.h"
#include "workflow/lint/exposed_down.h"

namespace syzygy::cli {

Exit run_command(const Context&, const ExplainArgs& args) {
  const std::string& wanted = args.rule;
  if (wanted.empty()) {
    std::fputs(migration::list_of_rules().c_str(), stdout);
    return kExitOk;
  }
  for (const migration::Rule* known : verify::verification_rules()) {
    if (known->id != wanted) continue;
    const std::string text = fmt::format("{}: {}\n  {}\n  syzygy verify reports it; see docs/verify.md.\n", known->id,
                                         known->title, known->triggers);
    std::fputs(text.c_str(), stdout);
    return kExitOk;
  }
  const migration::Rule* rule =
      wanted == workflow::kExposedDown.id ? &workflow::kExposedDown : migration::find_rule(wanted);
  if (rule == nullptr) {
    return exit_with(kExitUsage, "unknown rule \"" + ascii_excerpt(wanted) +
                                     "\"; run syzygy explain without arguments to list the rules");
  }
  std::fputs(migration::explain(*rule).c_str(), stdout);
  return kExitOk;
}

}  // namespace syzygy::cli
