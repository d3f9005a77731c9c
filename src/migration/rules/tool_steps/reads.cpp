#include "migration/rules/tool_steps/reads.h"

#include <algorithm>
#include <set>
#include <string>

#include "migration/schema/names.h"
#include "migration/source/recorded_reads.h"

namespace syzygy::migration {
namespace {

bool depends_on_existing_rows(const Action& action) {
  // Unlike may_read_rows(), this omits an INSERT of literal rows, and code that cannot be read and so names no table.
  return action.is<op::Select, op::Call, op::ChangeRows>() || (reads_rows(action) && !action.is<op::View>());
}

}  // namespace

std::vector<ProgramRead> reads_of_program(const Script& script, std::span<const Statement> statements,
                                          std::span<const Analysis> analyses) {
  std::vector<ProgramRead> reads;
  if (!script.captured.tool_reason) return reads;
  std::set<std::string> created;
  const auto add = [&](const ObjectName& name, std::optional<std::size_t> statement) {
    if (is_relation(name.kind) && !is_of_catalogue(name) && !created.contains(key_of(name)))
      reads.push_back({name, statement});
  };
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    for (const Action& action : analyses[i].actions) {
      if (action.is<op::CreateTable>() && !action.if_exists) created.insert(key_of(action.object));
    }
    if (!is_recorded_read(statements[i]) && std::ranges::none_of(analyses[i].actions, depends_on_existing_rows))
      continue;
    for (const ObjectName& name : analyses[i].names) add(name, i);
  }
  if (const auto table = unrecorded_read_of(script)) add(*table, std::nullopt);
  return reads;
}

bool has_live_rows(const ObjectName& relation, const Schema& schema) {
  return is_relation(relation.kind) && !is_of_catalogue(relation) &&
         (!schema.is_new(relation) || schema.kind_of(relation) == ObjectKind::kView);
}

}  // namespace syzygy::migration
