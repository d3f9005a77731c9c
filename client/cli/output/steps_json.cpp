#include "client/cli/output/steps_json.h"

#include <boost/json.hpp>
#include <utility>

#include "base/escaping.h"
#include "workflow/text/row_count_text.h"

namespace syzygy::cli {
namespace {

boost::json::value number_or_null(std::optional<std::uint64_t> number) {
  return number ? boost::json::value(*number) : boost::json::value();
}

boost::json::object table_report_json(const std::string& name, const applier::TableReport& table, bool is_rehearsal) {
  using Fate = applier::TableReport::Fate;
  boost::json::object object{{"name", workflow::short_table_name(name)},
                             {"inserted", table.rows.inserted},
                             {"updated", table.rows.updated},
                             {"deleted", table.rows.deleted}};
  if (!is_rehearsal) return object;
  object["rewritten"] = table.fate == Fate::kRewritten;
  object["emptied"] = table.fate == Fate::kEmptied;
  object["dropped"] = table.fate == Fate::kDropped;
  object["estimated_rows"] = number_or_null(table.estimated_rows);
  object["lock"] = nullptr;
  object["lock_ms"] = nullptr;
  if (table.lock) object["lock"] = std::string(table.lock->mode_name());
  if (table.lock && table.lock->held) object["lock_ms"] = table.lock->held->count();
  return object;
}

}  // namespace

boost::json::array step_reports_json(const std::vector<applier::StepReport>& reports, bool is_rehearsal) {
  boost::json::array steps;
  for (const applier::StepReport& report : reports) {
    boost::json::array caveats;
    for (const applier::Caveat caveat : report.caveats)
      caveats.emplace_back(std::string(workflow::caveat_text(caveat).name));
    boost::json::array tables;
    for (const auto& [name, table] : report.tables) tables.emplace_back(table_report_json(name, table, is_rehearsal));
    boost::json::object step{{"id", sanitize_line(report.step.id.value)},
                             {"name", sanitize_line(report.name)},
                             {"stage", std::string(to_string(report.step.stage))},
                             {"direction", std::string(to_string(report.step.direction))},
                             {"applied", report.applied},
                             {"ms", report.took.count()}};
    if (is_rehearsal) step["wal_bytes"] = number_or_null(report.wal_bytes);
    step["caveats"] = std::move(caveats);
    step["tables"] = std::move(tables);
    steps.emplace_back(std::move(step));
  }
  return steps;
}

}  // namespace syzygy::cli
