#include "dropped/changes/blocks.h"

#include <fmt/format.h>

#include <map>

#include "base/join.h"
#include "db/quote.h"
#include "db/shared_sql.h"
#include "dropped/changes/outcome.h"

namespace syzygy::dropped {
namespace {

std::string outcomes_that(bool RowOutcome::* have) {
  std::string names;
  for (const RowOutcome& outcome : kRowOutcomes) {
    if (outcome.*have) append_item(names, ", ", db::quoted_literal(std::string(outcome.name)));
  }
  return "(" + names + ")";
}

}  // namespace

std::string expand_block(std::string_view text, const std::string& work, const std::vector<Copy>& logs) {
  std::string chunks;
  for (std::size_t i = 0; i < logs.size(); ++i)
    append_item(chunks, " union all ", fmt::format("select {}::bigint as log, * from {}", i + 1, logs[i].sql()));
  std::map<std::string, std::string> parts{{"{work}", work},
                                           {"{chunks}", "(" + chunks + ")"},
                                           {"{returned}", outcomes_that(&RowOutcome::is_back)},
                                           {"{due}", outcomes_that(&RowOutcome::is_written)},
                                           {"{provisional}", outcomes_that(&RowOutcome::is_provisional)},
                                           {"{obstacles}", outcomes_that(&RowOutcome::is_obstacle)},
                                           {"{heirs}", std::string(kHeirsSql)},
                                           {"{sources}", std::string(kSourcesSql)},
                                           {"{moves}", std::string(kMovesSql)},
                                           {"{renumber}", std::string(kRenumberSql)},
                                           {"{overwrites}", std::string(kOverwritesSql)},
                                           {"{holds}", std::string(kHoldsSql)},
                                           {"{definition}", std::string(kDefinitionSql)},
                                           {"{order}", std::string(kOrderSql)},
                                           {"{forecast}", std::string(kForecastSql)},
                                           {"{conflicts}", std::string(kConflictsSql)},
                                           {"{batch}", std::string(kBatchSql)}};
  for (const std::string name :
       {"logged changes", "words in code", "type families", "surviving columns", "autovacuum yields within"})
    parts["{" + name + "}"] = db::expanded_sql(name);
  std::string sql(text);
  for (std::size_t open = sql.find('{'); open != std::string::npos; open = sql.find('{', open + 1)) {
    const auto part = parts.find(sql.substr(open, sql.find('}', open) - open + 1));
    if (part != parts.end()) sql.replace(open, part->first.size(), part->second);
  }
  return sql;
}

}  // namespace syzygy::dropped
