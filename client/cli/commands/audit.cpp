// syzygy audit: lists operator actions, and verifies the audit log's hash chain.
#include "syzygy/v1/audit.pb.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <map>

#include "access/audit_entry.h"
#include "base/name.h"
#include "base/shell.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/json.h"
#include "client/cli/output/result.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {
namespace {

constexpr std::uint32_t kAuditPageSize = 1'000;

access::AuditEntry audit_entry_from(const v1::Deed& from) {
  access::AuditEntry entry;
  entry.sequence = from.sequence();
  entry.before = from.before();
  entry.at = Instant{from.at().seconds() * 1'000 + from.at().nanos() / 1'000'000};
  entry.what = from.what();
  entry.identity = from.identity();
  entry.address = from.address();
  entry.actor = from.actor();
  entry.target = from.target();
  entry.reason = from.reason();
  entry.detail = from.detail();
  entry.revision = from.revision();
  entry.answers = from.answers();
  return entry;
}

// "alice (given: root@build-7) from 10.0.0.7:50312"
std::string audit_entry_author(const v1::Deed& entry) {
  std::string text = entry.identity().empty() ? "anonymous" : escape_controls(entry.identity());
  if (!entry.actor().empty()) text += " (given: " + escape_controls(entry.actor()) + ")";
  if (!entry.address().empty()) text += " from " + escape_controls(entry.address());
  return text;
}

std::string audit_entry_end(const v1::Deed& entry, const v1::Deed* answer) {
  if (entry.what() == "break-glass" || entry.what() == "vote") return {};  // recorded after the fact
  if (answer == nullptr)
    return "; outcome unknown: see syzygy history --target " + for_shell(escape_controls(entry.target()));
  if (answer->what() == "refused") return "; refused: " + escape_controls(answer->reason());
  return answer->revision() == 0 ? "; done" : fmt::format("; done, revision {}", answer->revision());
}

// `wrong` says where the chain is broken; empty if it is intact.
int show_verification(const Settings& settings, const access::ChainCheck& chain, const std::string& wrong) {
  std::string text = "The audit log is broken: " + wrong + ".";
  boost::json::object json{{"intact", wrong.empty()}, {"problem", wrong}};
  if (wrong.empty()) {
    text = chain.count() == 0 ? "The audit log is empty: no operator actions have been recorded."
                              : fmt::format("The audit log is intact: {} entries; the last is {}, with hash {}.",
                                            chain.count(), chain.last(), chain.hash());
    json["entries"] = chain.count();
    json["last"] = chain.last();
    json["hash"] = chain.hash();
  }
  print_result(settings, json, text);
  return wrong.empty() ? kExitOk : kExitFindings;
}

void print_audit_entries(const Settings& s, const AuditArgs& args, const std::vector<v1::Deed>& entries) {
  std::map<std::uint64_t, const v1::Deed*> answers;
  for (const v1::Deed& entry : entries) {
    if (entry.answers() != 0) answers[entry.answers()] = &entry;
  }
  for (const v1::Deed& entry : entries) {
    if (!s.target.empty() && entry.target() != s.target) continue;
    if (entry.at().seconds() < args.since_seconds) continue;
    if (s.output == "json") {
      fmt::print("{}\n", to_json(entry));
      continue;
    }
    if (entry.answers() != 0) continue;
    const auto answer = answers.find(entry.sequence());
    fmt::print("{:>6}  {}  {:<11} {}  {}{}{}{}\n", entry.sequence(), workflow::time_text(entry.at()),
               escape_controls(entry.what()), escape_controls(entry.target()), audit_entry_author(entry),
               entry.detail().empty() ? "" : "; " + escape_controls(entry.detail()),
               entry.reason().empty() ? "" : "; reason: " + escape_controls(entry.reason()),
               audit_entry_end(entry, answer == answers.end() ? nullptr : answer->second));
  }
}

}  // namespace

Exit run_command(const Context& context, const AuditArgs& args) {
  const Settings& s = context.settings;
  const auto client = SYZYGY_TRY(open_client(context));
  access::ChainCheck chain;
  std::string wrong;
  std::vector<v1::Deed> entries;
  v1::ListDeedsRequest request;
  request.set_page_size(kAuditPageSize);
  for (;;) {
    const auto page = SYZYGY_TRY(from_daemon(context, client->list_deeds(request, context.call_bound())));
    for (const v1::Deed& entry : page.entries()) {
      if (std::string found = chain.next(audit_entry_from(entry)); wrong.empty()) wrong = std::move(found);
      request.set_after(entry.sequence());
      if (!args.verify) entries.push_back(entry);
    }
    if (page.entries_size() > 0 && request.after() < page.last()) continue;
    if (wrong.empty()) wrong = chain.end(page.last(), page.hash());
    break;
  }
  if (args.verify) return show_verification(s, chain, wrong);
  print_audit_entries(s, args, entries);
  if (!wrong.empty())
    context.reporter.info("the audit log is broken: " + wrong + "; check it with syzygy audit --verify");
  return kExitOk;
}

}  // namespace syzygy::cli
