#include "migration/rules/lost_writes.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "migration/rules/later_drops.h"
#include "migration/sql/keywords.h"
#include "migration/sql/references.h"

namespace syzygy::migration {
namespace {

// Without the target columns of a plain INSERT, which often have the names of the source's.
std::string query_of(const Action& write, const Subject& subject) {
  const std::string& text = subject.statement().text;
  const std::size_t select = find_keyword(subject.dialect, text, "SELECT");
  if (!write.is<op::Insert>() || !begins_with(subject.dialect, text, {"INSERT"}) || select == std::string::npos)
    return text;
  const std::string query = text.substr(select);
  return query.substr(0, find_keyword(subject.dialect, query, "CONFLICT"));
}

}  // namespace

CopySource::CopySource(ObjectName table, const Action& write, const Subject& subject)
    : table_(std::move(table)), target_(write.object) {
  if (const auto* const update = write.as<op::Update>()) assigned_ = update->assigned;
  forwarding_ = subject.triggers.forwarding(table_, assigned_.empty() ? std::vector{target_.name} : assigned_,
                                            subject.release_since);
  read_columns(write, subject);
  const KnownTable* known = subject.schema.find_table(table_);
  if (known == nullptr) return;
  for (const auto& [name, column] : known->columns) {
    if (subject.is_of_release(column.since) || column.generated) excluded_.insert(name);
  }
}

void CopySource::read_columns(const Action& write, const Subject& subject) {
  const bool is_plain = !subject.analyses[subject.index].is_block && !subject.in_body;
  if (const auto* const update = same_object(table_, target_) ? write.as<op::Update>() : nullptr) {
    columns_.insert(update->inputs.begin(), update->inputs.end());
    excluded_.insert(assigned_.begin(), assigned_.end());
    const std::string& text = subject.statement().text;
    if (is_plain) columns_.merge(references_of(subject.dialect, text).words);
    const auto reads_whole_row = [&](const std::string& code) {
      const std::string row = references_of(subject.dialect, code).changed_row;
      return !row.empty() && subject.schema.column(table_, row) == nullptr;
    };
    all_columns_ =
        std::ranges::any_of(is_plain ? std::vector{text} : string_values(subject.dialect, text), reads_whole_row);
    return;
  }
  const std::string query = query_of(write, subject);
  std::vector<std::string> texts = is_plain ? std::vector{query} : string_values(subject.dialect, query);
  for (const std::string& code : texts) {
    SqlReferences references = references_of(subject.dialect, code);
    all_columns_ = all_columns_ || references.whole_rows;
    columns_.merge(references.words);
  }
  if (!is_plain || all_columns_) return;
  const std::vector<std::string> names = names_in(subject.dialect, query);
  for (const std::string& column : assigned_) {
    if (std::ranges::count(names, column) == 1) excluded_.insert(column);  // only as the target
  }
}

std::string CopySource::dropped(const LaterDrops& later) const {
  const auto is_dropped = [&](const std::string& target) {
    return later.has_table(target_) ||
           !later.column(target_, [&](const std::string& column) { return column == target; }).empty();
  };
  if (!assigned_.empty() && std::ranges::all_of(assigned_, is_dropped)) return {};
  if (later.has_table(table_)) return forwarding_.functions.empty() ? describe(table_) : "";
  const std::string column = later.column(table_, [&](const std::string& name) {
    return (all_columns_ || columns_.contains(name)) && !excluded_.contains(name) && !forwarding_.carries(name);
  });
  return column.empty() ? "" : "column " + column + " of " + describe(table_);
}

std::vector<CopySource> other_sources_of(const Action& write, const Subject& subject) {
  constexpr std::size_t kRelationsMax = 200;
  std::deque<ObjectName> relations;
  const auto add = [&](const ObjectName& name) {
    const auto is_it = [&](const ObjectName& one) { return same_object(one, name); };
    if (name.kind == ObjectKind::kTable && relations.size() < kRelationsMax && std::ranges::none_of(relations, is_it))
      relations.push_back(name);
  };
  std::ranges::for_each(subject.analyses[subject.index].names, add);
  std::vector<CopySource> sources;
  for (std::size_t i = 0; i < relations.size(); ++i) {  // it grows
    const ObjectName& name = relations[i];
    if (const auto* const below = subject.schema.read_by(name)) std::ranges::for_each(*below, add);
    if (!is_of_catalogue(name) && !same_object(name, write.object) && !subject.is_new(name))
      sources.emplace_back(name, write, subject);
  }
  return sources;
}

bool assigns_new_column(const Action& update, const Subject& subject) {
  return std::ranges::any_of(columns_of(update), [&](const std::string& name) {
    const KnownColumn* column = subject.schema.column(update.object, name);
    return column != nullptr && subject.is_of_release(column->since);
  });
}

std::string loss_of_old_writes(const CopySource& source, const LaterDrops& later) {
  const std::string dropped = source.dropped(later);
  if (dropped.empty()) return {};
  return ", and the release then drops " + dropped + ", so what old code writes there after the copy is lost";
}

}  // namespace syzygy::migration
