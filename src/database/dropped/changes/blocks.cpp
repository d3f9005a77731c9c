#include "dropped/changes/blocks.h"

#include <fmt/format.h>

#include <map>

#include "base/join.h"
#include "db/quote.h"
#include "db/shared_sql.h"
#include "dropped/changes/outcome.h"

namespace syzygy::dropped {

std::string expand_block(std::string_view text, const std::string& work, const std::vector<Copy>& logs) {
  std::string chunks;
  for (std::size_t i = 0; i < logs.size(); ++i)
    append_item(chunks, " union all ", fmt::format("select {}::bigint as log, * from {}", i + 1, logs[i].sql()));
  std::string returned;
  for (const RowOutcome& outcome : kRowOutcomes) {
    if (outcome.is_back) append_item(returned, ", ", db::quoted_literal(std::string(outcome.name)));
  }
  const std::map<std::string, std::string> parts{{"{work}", work},
                                                 {"{chunks}", "(" + chunks + ")"},
                                                 {"{returned}", "(" + returned + ")"},
                                                 {"{logged changes}", db::expanded_sql("logged changes")},
                                                 {"{definition}", std::string(kDefinitionSql)},
                                                 {"{order}", std::string(kOrderSql)},
                                                 {"{forecast}", std::string(kForecastSql)},
                                                 {"{batch}", std::string(kBatchSql)}};
  std::string sql(text);
  for (std::size_t open = sql.find('{'); open != std::string::npos; open = sql.find('{', open + 1)) {
    const auto part = parts.find(sql.substr(open, sql.find('}', open) - open + 1));
    if (part != parts.end()) sql.replace(open, part->first.size(), part->second);
  }
  return sql;
}

}  // namespace syzygy::dropped
