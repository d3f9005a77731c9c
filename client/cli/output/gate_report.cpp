#include "client/cli/output/gate_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/name.h"
#include "base/release_name.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {
namespace {

constexpr std::size_t kRegionColumns = 5;
constexpr int kWaiverNamesMax = 5;  // per list; JSON output has all of them

using RegionRow = std::array<std::string, kRegionColumns>;

std::string release_cell(const v1::Region& region) {
  std::string cell = region.runs().empty() ? region.release() : region.runs();
  std::vector<std::string> remarks;
  if (!region.idle_release().empty()) {
    cell = region.idle_release();
    remarks.emplace_back("idle");
  }
  if (!region.rolled_back_from().empty()) remarks.push_back("rolled back from " + region.rolled_back_from());
  return abbreviated(remarks.empty() ? cell : cell + " (" + workflow::joined(remarks) + ")");
}

std::string vote_cell(const v1::Region& region, const google::protobuf::Timestamp& now) {
  if (region.excused()) return "excused";
  if (!region.has_voted_at()) return "";
  if (region.vote_until().seconds() <= now.seconds()) return "ended";
  const std::string vote = region.vote_release().empty() ? "yes" : abbreviated(region.vote_release());
  return region.suspended_by().empty() ? vote : vote + " (suspended)";
}

std::string instances_cell(const v1::Region& region) {
  std::string cell;
  for (const v1::Running& running : region.running()) {
    cell += fmt::format("{}{}: {} running", cell.empty() ? "" : "; ", abbreviated(running.release()), running.live());
    if (running.silent() > 0) cell += fmt::format(", {} silent", running.silent());
  }
  if (region.rejected()) cell += cell.empty() ? "reports rejected" : "; reports rejected";
  return cell;
}

std::string waiver_names(const google::protobuf::RepeatedPtrField<std::string>& names) {
  std::string list;
  for (int i = 0; i < std::min(names.size(), kWaiverNamesMax); ++i) list += (i == 0 ? "" : ", ") + names[i];
  return names.size() > kWaiverNamesMax ? list + " and more" : list;
}

std::string waiver_author(const v1::Waiver& waiver) { return " (" + waiver.actor() + ": " + waiver.reason() + ")"; }

std::string override_note(const v1::Waiver& waiver) {
  std::string note =
      fmt::format("override: until {}, {} may run despite {} instance{}", workflow::time_text(waiver.until()),
                  waiver_names(waiver.steps()), waiver.instance_count(), waiver.instance_count() == 1 ? "" : "s");
  if (!waiver.instances().empty()) note += " [" + waiver_names(waiver.instances()) + "]";
  if (!waiver.parties().empty()) note += " and without reports from " + waiver_names(waiver.parties());
  return note + waiver_author(waiver);
}

}  // namespace

std::vector<std::string> region_table(const v1::Target& target) {
  std::vector<RegionRow> rows;
  for (const v1::Region& region : target.regions()) {
    const std::string blocks = region.blocks_step().empty() ? "" : region.blocks_step() + ": " + region.blocks();
    rows.push_back(RegionRow{region.party(), release_cell(region), vote_cell(region, target.now()),
                             instances_cell(region), blocks});
  }
  if (rows.empty()) return {};
  rows.insert(rows.begin(), RegionRow{"REGION", "RELEASE", "VOTE", "INSTANCES", "BLOCKS"});
  std::array<std::size_t, kRegionColumns> widths{};
  for (RegionRow& row : rows) {
    for (std::size_t i = 0; i < kRegionColumns; ++i) {
      row[i] = row[i].empty() ? "-" : escape_controls(row[i]);
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  std::vector<std::string> lines;
  for (const RegionRow& row : rows) {
    std::string line;
    for (std::size_t i = 0; i + 1 < kRegionColumns; ++i) line += fmt::format("{:<{}}  ", row[i], widths[i]);
    lines.push_back(line + row.back());
  }
  return lines;
}

std::vector<std::string> gate_notes(const v1::Target& target) {
  std::vector<std::string> notes;
  const auto add = [&](const std::string& note) { notes.push_back(escape_controls(note)); };
  for (const v1::Running& running : target.running()) {
    if (running.has_incompatible()) add("incompatible: in " + running.party() + ", " + running.incompatible().text());
  }
  const auto is_restarted = [](const v1::Round& round) {
    return round.gate().on_hold() && round.gate().has_hold_restarted_by();
  };
  if (const auto round = std::ranges::find_if(target.rounds(), is_restarted); round != target.rounds().end()) {
    add("hold: " + workflow::stopped_text(round->gate().hold_restarted_by()));
  }
  if (target.gate_mode() == v1::GATE_MODE_WARN) {
    add("the release gate's mode is warn: old code is reported, but does not block migrations (" +
        target.gate_reason() + ")");
  }
  if (target.gate_mode() == v1::GATE_MODE_OFF) {
    add("the release gate's mode is off: running releases are not checked (" + target.gate_reason() + ")");
  }
  if (target.has_paused()) {
    add(std::string("paused: no post-deploy migration runs") + (target.paused().steps().empty() ? "" : " on votes") +
        ", since " + workflow::time_text(target.paused().at()) + waiver_author(target.paused()));
  }
  if (target.has_gate_override()) add(override_note(target.gate_override()));
  if (target.has_expire_after()) {
    const Duration after{target.expire_after().seconds() * 1'000 + target.expire_after().nanos() / 1'000'000};
    add("expiry: silent instances count as stopped after " + workflow::duration_text(after));
  }
  for (const v1::Excuse& exempt : target.exempt()) {
    add(exempt.party() + " is exempt from reporting until " + workflow::time_text(exempt.until()) + " (" +
        exempt.reason() + ")");
  }
  for (const v1::Waiver& declared : target.compatible()) {
    add("compatible: release " + declared.release() + " with " +
        (declared.all_steps() ? "all migrations" : waiver_names(declared.steps())) + waiver_author(declared));
  }
  return notes;
}

}  // namespace syzygy::cli
