// syzygy audit: lists operator actions, and verifies the audit log's hash chain.
#include "syzygy/v1/audit.pb.h"

#include <fmt/format.h>

#include <cstdio>
#include <map>

#include "access/deed.h"
#include "base/name.h"
#include "base/shell.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/json.h"
#include "client/cli/output/messages.h"

namespace syzygy::cli {
namespace {

constexpr std::uint32_t kDeedsPage = 1'000;

access::Deed deed_from(const v1::Deed& from) {
  access::Deed deed;
  deed.sequence = from.sequence();
  deed.before = from.before();
  deed.at = Instant{from.at().seconds() * 1'000 + from.at().nanos() / 1'000'000};
  deed.what = from.what();
  deed.identity = from.identity();
  deed.address = from.address();
  deed.actor = from.actor();
  deed.target = from.target();
  deed.reason = from.reason();
  deed.detail = from.detail();
  deed.revision = from.revision();
  deed.answers = from.answers();
  return deed;
}

// "alice (given: root@build-7) from 10.0.0.7:50312"
std::string deed_author(const v1::Deed& deed) {
  std::string text = deed.identity().empty() ? "anonymous" : legible(deed.identity());
  if (!deed.actor().empty()) text += " (given: " + legible(deed.actor()) + ")";
  if (!deed.address().empty()) text += " from " + legible(deed.address());
  return text;
}

std::string deed_end(const v1::Deed& deed, const v1::Deed* answer) {
  if (deed.what() == "break-glass") return {};
  if (answer == nullptr) return "; outcome unknown: see syzygy history --target " + for_shell(legible(deed.target()));
  if (answer->what() == "refused") return "; refused: " + legible(answer->reason());
  return answer->revision() == 0 ? "; done" : fmt::format("; done, revision {}", answer->revision());
}

int broken(const std::string& where) {
  fmt::print("The audit log is broken: {}.\n", where);
  return kExitFindings;
}

}  // namespace

int run_command(const Context& context, const AuditArgs& args) {
  const Settings& s = context.settings;
  int code = 0;
  const auto client = open_client(context, code);
  if (client == nullptr) return code;
  access::ChainCheck chain;
  std::string wrong;
  std::vector<v1::Deed> entries;
  v1::ListDeedsRequest request;
  request.set_page_size(kDeedsPage);
  for (;;) {
    const auto page =
        client->list_deeds(request, Bound{BootClock::now() + context.settings.connect_timeout, &context.stop});
    if (!page) return fail(context, page.error());
    for (const v1::Deed& deed : page->entries()) {
      if (std::string found = chain.next(deed_from(deed)); wrong.empty()) wrong = std::move(found);
      request.set_after(deed.sequence());
      if (!args.verify) entries.push_back(deed);
    }
    if (page->entries_size() > 0 && request.after() < page->last()) continue;
    if (wrong.empty()) wrong = chain.end(page->last(), page->hash());
    break;
  }
  if (args.verify) {
    if (!wrong.empty()) return broken(wrong);
    if (chain.count() == 0) {
      fmt::print("The audit log is empty: no operator actions have been recorded.\n");
    } else {
      fmt::print("The audit log is intact: {} entries; the last is {}, with hash {}.\n", chain.count(), chain.last(),
                 chain.hash());
    }
    return kExitOk;
  }
  std::map<std::uint64_t, const v1::Deed*> answers;
  for (const v1::Deed& deed : entries) {
    if (deed.answers() != 0) answers[deed.answers()] = &deed;
  }
  for (const v1::Deed& deed : entries) {
    if (!s.target.empty() && deed.target() != s.target) continue;
    if (deed.at().seconds() < args.since_seconds) continue;
    if (s.output == "json") {
      fmt::print("{}\n", to_json(deed));
      continue;
    }
    if (deed.answers() != 0) continue;
    const auto answer = answers.find(deed.sequence());
    fmt::print("{:>6}  {}  {:<11} {}  {}{}{}{}\n", deed.sequence(), time_text(deed.at()), legible(deed.what()),
               legible(deed.target()), deed_author(deed), deed.detail().empty() ? "" : "; " + legible(deed.detail()),
               deed.reason().empty() ? "" : "; reason: " + legible(deed.reason()),
               deed_end(deed, answer == answers.end() ? nullptr : answer->second));
  }
  if (!wrong.empty())
    context.reporter.say("the audit log is broken: " + wrong + "; check it with syzygy audit --verify");
  return kExitOk;
}

}  // namespace syzygy::cli
