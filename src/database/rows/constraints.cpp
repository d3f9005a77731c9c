#include "rows/constraints.h"

#include <utility>

#include "db/quote.h"
#include "migration/sql/editing/clause_text.h"

namespace syzygy::rows {
namespace {

Constraint check_of(const std::string& body, const std::string& only_not_null) {
  const std::vector<std::string> condition = migration::first_list_in(body);
  if (condition.empty()) return NotNull{only_not_null};  // NOT NULL ... NOT VALID
  return Check{condition.front(), !body.ends_with("NO INHERIT")};
}

}  // namespace

std::optional<Constraint> constraint_of(const migration::KnownConstraint& known) {
  const migration::KnownConstraint::Definition& its = known.definition;
  if (known.kind == migration::ConstraintKind::kForeignKey && its.order != 0) {
    return ForeignKey{known.columns, its.target, its.target_columns, !known.null_passes};
  }
  if (known.kind != migration::ConstraintKind::kCheck || (!its.body && known.only_not_null.empty()))
    return std::nullopt;
  return check_of(its.body.value_or(""), known.only_not_null);
}

std::optional<Constraint> constraint_of(const migration::Action& action, std::string_view clause) {
  using enum migration::ConstraintKind;
  const auto& its = action.get<migration::op::Constraint>();
  const auto* const added = action.as<migration::op::AddConstraint>();
  const std::string body = its.body.value_or("");
  if (added == nullptr) {
    migration::IndexText index = migration::read_index_text(body);
    if (index.keys.empty()) return std::nullopt;
    return Unique{std::move(index.keys), std::move(index.where), its.null_passes};
  }
  if (added->temporal || its.kind == kExclude) return std::nullopt;
  if (its.kind == kForeignKey) return ForeignKey{its.columns, action.other, added->referenced, !its.null_passes};
  if (its.kind == kCheck) return check_of(body, added->only_not_null);
  Unique key{migration::first_list_in(clause), "", its.kind == kPrimaryKey || its.null_passes};
  if (!key.keys.empty()) return key;
  for (const std::string& column : its.columns) key.keys.push_back(db::quoted_identifier(column));
  return key;
}

}  // namespace syzygy::rows
