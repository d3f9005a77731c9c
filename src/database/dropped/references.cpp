#include "dropped/references.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "db/quote.h"
#include "migration/sql/analysis.h"

namespace syzygy::dropped {
namespace {

bool is_copy_of(const Copy& copy, const migration::ObjectName& table) {
  return copy.schema == table.schema && copy.table == table.name;
}

}  // namespace

std::string Reference::found_in(const std::string& rows, const std::vector<std::string>& values) const {
  const auto qualified = [](const std::string& column) { return "parent." + migration::sql_name(column); };
  return fmt::format("EXISTS (SELECT FROM {} parent WHERE ({}) = ({}))", rows,
                     join_text(parent_columns, ", ", qualified), join_text(values, ", "));
}

std::optional<Reference> reference_of(const KeptDefinition& constraint) {
  const migration::Analysis analysis =
      migration::analyze_statement(migration::Dialect::kPostgres, "ALTER TABLE t ADD " + constraint.text);
  const migration::Action& action = analysis.actions.front();
  const auto* const key = action.as<migration::op::AddConstraint>();
  if (key == nullptr || key->kind != migration::ConstraintKind::kForeignKey || key->temporal) return std::nullopt;
  return Reference{key->columns, action.other, key->referenced, key->on_delete};
}

Result<std::vector<Reference>> references_of(CopySession& session, const std::vector<Copy>& copies, const Copy& copy,
                                             const LiveTable* table, bool as_original) {
  std::vector<KeptDefinition> constraints = table != nullptr ? table->described.constraints : Copy{}.constraints;
  const std::size_t enforced = constraints.size();
  for (const KeptDefinition& kept : copy.constraints) {
    if (as_original && copy.loss == "drop" && std::ranges::count(constraints, kept.text, &KeptDefinition::text) == 0)
      constraints.push_back(kept);
  }
  std::vector<Reference> references;
  for (std::size_t i = 0; i < constraints.size(); ++i) {
    std::optional<Reference> reference = constraints[i].table.empty() ? reference_of(constraints[i]) : std::nullopt;
    if (!reference) continue;
    reference->is_enforced = i < enforced;
    bool is_checkable = table == nullptr && is_copy_of(copy, reference->parent);
    if (!is_checkable && (reference->is_enforced || unrestored_parent(copies, copy, *reference) == nullptr)) {
      is_checkable = SYZYGY_TRY(session.accepts(fmt::format("select /* syzygy */ {} from {} limit 0",
                                                            migration::sql_names(reference->parent_columns),
                                                            db::quoted_name(reference->parent))));
    }
    if (is_checkable) references.push_back(std::move(*reference));
  }
  return references;
}

const Copy* unrestored_parent(const std::vector<Copy>& copies, const Copy& copy, const Reference& reference) {
  const auto found = std::ranges::find_if(copies, [&](const Copy& other) {
    return &other != &copy && is_copy_of(other, reference.parent) &&
           (other.is_of_dropped_table() || other.loss == "truncate") &&
           (other.state == Copy::State::kKept || other.state == Copy::State::kRestoring) &&
           (other.migration == copy.migration || other.copied_at >= copy.copied_at);
  });
  return found == copies.end() ? nullptr : &*found;
}

std::unexpected<Error> needs_parent(const CopySession& session, const std::vector<Copy>& copies, const Copy& parent) {
  return refusal("RESTORE_NEEDS_PARENT",
                 escape_controls(fmt::format("the values refer to rows of {}, which have not been restored. Unless you "
                                             "purge that copy, first run: syzygy dropped restore {} --into-existing{}",
                                             parent.name_of(""), for_shell(shortest_name(copies, parent)),
                                             session.options().command_flags.database)));
}

}  // namespace syzygy::dropped
