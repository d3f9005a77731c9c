// A DO block that adds a constraint unless it exists.
#include <string>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

// Whether the query finds nothing but the constraint that `add` adds.
bool looks_for(const std::string& query, const Action& add) {
  for (const char* source : {"FROM pg_constraint WHERE conname = {name}",
                             "FROM information_schema.table_constraints WHERE constraint_name = {name}"}) {
    for (const char* list : {"SELECT ", "SELECT {list} "}) {
      for (const char* table : {"", " AND conrelid = {table}", " AND table_name = {table}"}) {
        const auto parts = match_sql(query, std::string(list) + source + table);
        if (parts && literal_value(parts->at("name")) == add.part) return true;
      }
    }
  }
  return false;
}

Result<bool> unwrap_constraints(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  bool changed = false;
  for (Restated& one : statements) {
    if (!one.analysis.is_block) continue;
    auto block = match_do_block(one.statement.text, "BEGIN {add}; EXCEPTION WHEN duplicate_object THEN NULL; END");
    if (!block) block = match_do_block(one.statement.text, "BEGIN IF NOT EXISTS ({query}) THEN {add}; END IF; END");
    if (!block) continue;
    const Analysis inner = restated_as(draft, one, block->at("add")).analysis;
    const Action& add = inner.actions.front();
    if (!add.is<op::AddConstraint>() || add.part.empty() || draft.schema.table(add.object) == nullptr ||
        draft.schema.constraint(add.object, add.part) != nullptr ||
        (block->contains("query") && !looks_for(block->at("query"), add))) {
      continue;
    }
    change_text(draft, one, block->at("add"));
    changed = true;
  }
  return changed;
}

}  // namespace

const Pattern kGuardedBlocks{.purpose = "unwrap the block", .apply = unwrap_constraints};

}  // namespace syzygy::migration
