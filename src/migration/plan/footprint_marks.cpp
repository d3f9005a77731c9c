#include "migration/plan/footprint_marks.h"

#include <algorithm>
#include <utility>

#include "migration/effects/operation_traits.h"
#include "migration/sql/builtins.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/graph/code.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration::marking {
namespace {

constexpr std::size_t kColumnMarksMax = 4'096;  // per statement; beyond it, whole relations are needed

// Any of its words may be a column. Nullopt if it may read all of them.
std::optional<std::vector<std::string>> columns_in_block(std::string_view block) {
  if (block.empty()) return std::nullopt;
  const SqlReferences references = references_of(Dialect::kPostgres, graph::strings_in(Dialect::kPostgres, block));
  if (references.whole_rows) return std::nullopt;
  return std::vector<std::string>(references.words.begin(), references.words.end());
}

// Whether the migrations show that each of its columns holds only what statements store there.
bool holds_only_stored_values(const KnownTable* table) {
  const auto is_generated = [](const auto& column) { return column.second.generated; };
  return table != nullptr && table->is_plain() && std::ranges::none_of(table->columns, is_generated);
}

}  // namespace

bool is_routine_or_type(ObjectKind kind) {
  return kind == ObjectKind::kType || kind == ObjectKind::kDomain || kind == ObjectKind::kFunction;
}

void Marks::begin_statement(const Analysis& analysis, std::string_view text, bool reads) {
  named_.reset();
  is_of_split_ = false;
  if (reads && !text.empty() && !analysis.actions.front().is<op::Insert>()) named_ = columns_named_by(text);
  if (named_ && named_->size() * analysis.names.size() > kColumnMarksMax) named_.reset();
  reads_only_named_ = is_exact() && named_ && hides_no_columns(analysis);
  find_keyed_rows(analysis, text);
}

void Marks::begin_split_statement(const Analysis& analysis, std::string_view block) {
  is_of_split_ = true;
  keyed_.clear();
  named_ = is_exact() ? columns_in_block(block) : std::nullopt;
  if (named_ && named_->size() * analysis.names.size() > kColumnMarksMax) named_.reset();
  reads_only_named_ = named_.has_value();
}

void Marks::need(Aspect aspect, const ObjectName& of, std::string_view detail) {
  mark(footprint.needs, aspect, of, detail);
}

void Marks::change(Aspect aspect, const ObjectName& of, std::string_view detail) {
  mark(footprint.changes, aspect, of, detail);
}

void Marks::need_any(std::string_view what) { footprint.needs.push_back({std::string(what), "", {}}); }

void Marks::change_any(std::string_view what) { footprint.changes.push_back({std::string(what), "", {}}); }

void Marks::need_all(const ObjectName& name) {
  for (const Aspect aspect : {kItself, kTriggers, kLaxer}) need(aspect, name);
  need_read(kNullable, kSomeNullable, name);
  need_rows(name);
  need_named(name);
}

void Marks::need_rows(const ObjectName& table) {
  need(kRows, table);
  need_read(kValues, kSomeValues, table);
}

void Marks::need_columns(const ObjectName& table, const std::vector<std::string>& columns) {
  if (columns.empty()) need(kShape, table);
  for (const std::string& column : columns) {
    if (column.empty()) {
      need(kShape, table);
    } else {
      need_column(table, column);
    }
  }
}

void Marks::need_column(const ObjectName& table, const std::string& column) {
  need(kColumn, table, column);
  if (const KnownTable* known = before_.table(table)) need(kColumn, known->parent, column);
}

void Marks::need_values(const ObjectName& table, const std::string& column) {
  need_column(table, column);
  if (const KnownColumn* known = before_.column(table, column)) need(kOther, type_named(known->type));
}

void Marks::need_named(const ObjectName& table) {
  if (!named_) return need(kShape, table);
  for (const std::string& column : *named_) {
    if (is_of_split_) {
      need(kPartOfShape, table, column);
    } else {
      need_values(table, column);
    }
  }
}

void Marks::need_for_rows(const ObjectName& table) {
  need(kKeys, table);
  if (is_exact()) need(kSomeKey, table);
  need(kTwice, table);
  const KnownTable* known = before_.table(table);
  if (known == nullptr || !seen_.insert('r' + key_of(table)).second) return;
  for (const auto& [name, column] : known->columns) need(kOther, type_named(column.type));
  const auto keyed = std::exchange(keyed_, {});  // a foreign key reads other rows than the statement names
  for (const auto& [name, constraint] : known->constraints) need(kRows, constraint.other);
  keyed_ = keyed;
}

void Marks::need_parts(const ObjectName& table, const Action& action) {
  for (const Action& part : parts_of(action)) need_columns(table, part.get<op::Constraint>().columns);
  if (const auto* const key = action.as<op::Constraint>(); key != nullptr && !key->included.empty())
    need_columns(table, key->included);
  if (const auto* const rights = action.as<op::Rights>()) {
    for (const op::ColumnPrivilege& privilege : rights->on_columns) need_columns(table, privilege.columns);
  }
}

bool Marks::changes_only_assigned(const ObjectName& table, const op::Update& update) const {
  if (update.assigned.empty()) return false;  // an UPDATE inside WITH does not list its columns
  const auto is_constrained = [&](const std::string& column) { return before_.is_constrained(table, column); };
  return reads_only_named_ && holds_only_stored_values(before_.table(table)) &&
         std::ranges::none_of(update.assigned, is_constrained);
}

void Marks::mark(std::vector<Footprint::Mark>& marks, Aspect aspect, const ObjectName& of, std::string_view detail) {
  if (of.name.empty()) return;
  std::string what(1, aspect);
  what += of.name;
  if (!detail.empty()) (what += '\n') += detail;
  // An unqualified name is in `public` if the directory created it. Otherwise the session may resolve it elsewhere.
  const std::string schema = of.schema.empty() && before_.exists(of) ? "public" : of.schema;
  const bool needed = &marks == &footprint.needs;
  const bool is_of_rows = aspect == kRows || aspect == kValues || aspect == kSomeValues;
  const auto* const rows = is_of_rows ? look_up(keyed_, key_of(of)) : nullptr;
  if (rows == nullptr && !seen_.insert((needed ? 'n' : 'c') + what + '\n' + schema).second) return;
  marks.push_back({std::move(what), schema, of, rows != nullptr ? *rows : nullptr});
}

void Marks::find_keyed_rows(const Analysis& analysis, std::string_view text) {
  keyed_.clear();
  if (whole_ == nullptr || whole_->may_tie_rows || detail_.value_or(FootprintDetail::kRows) != FootprintDetail::kRows)
    return;
  for (const ObjectName& name : analysis.names) {
    if (name.kind != ObjectKind::kTable || whole_->reshaped.contains(name.name)) continue;
    if (auto rows = keyed_rows_of(before_, name, text, analysis))
      keyed_[key_of(name)] = std::make_shared<const KeyedRows>(std::move(*rows));
  }
}

bool Marks::hides_no_columns(const Analysis& analysis) const {
  const auto is_own = [](const KnownTrigger* trigger) { return is_split_helper(trigger->name); };
  const auto fires_code = [&](const Action& action) {
    return action.is<op::Write>() &&
           !(detail_ >= FootprintDetail::kColumns && std::ranges::all_of(before_.triggers().of(action.object), is_own));
  };
  const auto is_function = [&](const std::string& word) { return before_.exists({ObjectKind::kFunction, "", word}); };
  if (std::ranges::any_of(analysis.actions, fires_code) || std::ranges::any_of(*named_, is_function)) return false;
  return std::ranges::all_of(analysis.names, [&](const ObjectName& name) {
    if (name.kind == ObjectKind::kFunction) return volatility_of(name.name).has_value() && !before_.exists(name);
    return is_routine_or_type(name.kind) || is_of_catalogue(name) || holds_only_stored_values(before_.table(name));
  });
}

void Marks::need_read(Aspect of_one, Aspect of_some, const ObjectName& table) {
  if (!is_exact()) return;
  if (!reads_only_named_) return need(of_some, table);
  for (const std::string& column : *named_) need(of_one, table, column);
}

}  // namespace syzygy::migration::marking
