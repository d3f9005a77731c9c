#include "applier/confinement.h"

#include <algorithm>
#include <utility>

#include "db/confining.h"
#include "migration/source/step_identity.h"

namespace syzygy::applier {
namespace {

// The server's check prolongs the step's locks, so plain additions go without it.
bool may_reach_unnamed_objects(const migration::Analysis& analysis) {
  namespace op = migration::op;
  return analysis.is_block || std::ranges::any_of(analysis.actions, [](const migration::Action& action) {
           const bool is_plain =
               action.is<op::Create, op::AddColumn, op::DropColumn, op::AddConstraint, op::ValidateConstraint,
                         op::SetDefault, op::DropDefault, op::SetNotNull, op::DropNotNull, op::Set>();
           return !is_plain || action.cascade || migration::reads_rows(action);
         });
}

bool creates_extension(const migration::Analysis& analysis) {
  return std::ranges::all_of(analysis.actions, [](const migration::Action& action) {
    return action.is<migration::op::Create>() && action.object.kind == migration::ObjectKind::kExtension;
  });
}

// The names after IF EXISTS that the search path would find in another schema. When a new tenant replays DROP VIEW IF
// EXISTS, that is the lead's view.
std::set<std::string> names_falling_through(const migration::PlannedStep& step, const std::string& own,
                                            const migration::NamedObjects& catalog) {
  std::set<std::string> names;
  std::set<std::string> temporary;
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    for (const migration::NameUse& use : migration::name_uses(step.statements[i].text, step.analyses[i])) {
      const migration::ObjectName& object = use.object;
      if (object.schema == "pg_temp") temporary.insert(object.name);
      if (!use.is_optional || temporary.contains(object.name)) continue;
      const auto has_it = [&](const std::string& schema) {
        return catalog.objects.contains({object.kind, schema, object.name});
      };
      // The tenant's function may have other arguments.
      if (has_it(own) && object.kind != migration::ObjectKind::kFunction) continue;
      if (std::ranges::count_if(catalog.path, has_it) > (has_it(own) ? 1 : 0)) names.insert(object.name);
    }
  }
  return names;
}

// The analyses decide which tables are locked and copied, so they must follow the statements.
void pin_optional_names(const std::set<std::string>& names, const std::string& own, migration::PlannedStep& step) {
  migration::SharedAnalyses analyses;
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    migration::Statement& statement = step.statements[i];
    std::string pinned = migration::with_optional_names_in(own, names, statement.text);
    if (pinned == statement.text) {
      analyses.push_back(step.analyses[i]);
      continue;
    }
    analyses.push_back(migration::analyze_statement(migration::Dialect::kPostgres, pinned));
    statement.runs_as = std::move(pinned);
  }
  step.analyses = std::move(analyses);
}

}  // namespace

Result<void> Confinement::admit(migration::TenantLayout layout, std::set<StepId> exempt,
                                std::span<const migration::PlannedStep> steps) {
  layout_ = std::move(layout);
  exempt_ = std::move(exempt);
  std::vector<migration::PlannedStep> written;
  for (const migration::PlannedStep& step : steps) written.push_back(migration::with_written_names(step));
  SYZYGY_TRY(resolve(written));
  return {};
}

Result<std::optional<migration::PlannedStep>> Confinement::prepare(const migration::PlannedStep& planned) {
  watched_.reset();
  if (!layout_) return std::nullopt;
  migration::PlannedStep step = migration::with_written_names(planned);
  const auto catalog = SYZYGY_TRY(resolve({&step, 1}));
  if (!is_exempt(step) && std::ranges::any_of(step.analyses.distinct(), may_reach_unnamed_objects))
    watched_ = migration::migration_id(step.step.id);

  // An intended drop of a shared object happens once, in the lead.
  if (layout_->own != layout_->lead || !is_exempt(step)) {
    const std::set<std::string> names = names_falling_through(step, layout_->own, catalog);
    if (!names.empty()) pin_optional_names(names, layout_->own, step);
  }
  // In the first tenant's schema, no other tenant would find the extension, and it would be dropped with that tenant.
  for (std::size_t i = 0; i < step.analyses.size() && layout_->own != "public"; ++i) {
    if (!creates_extension(step.analyses[i])) continue;
    step.statements[i].runs_as = session_.db().confining()->in_shared_schema(step.statements[i].text);
  }
  if (step.statements == planned.statements) return std::nullopt;
  return std::optional(std::move(step));
}

db::Sql<void> Confinement::watch() { return watched_ ? session_.db().confining()->watch(*layout_) : db::Sql<void>{}; }

db::Sql<void> Confinement::check() {
  return watched_ ? session_.db().confining()->check(*layout_, *watched_) : db::Sql<void>{};
}

db::Sql<void> Confinement::require_own_schema() {
  const db::TargetOptions& options = session_.options();
  if (!options.is_tenant_schema) return {};
  return session_.db().confining()->require_schema(migration::schema_of_tenant(options.application));
}

Result<migration::NamedObjects> Confinement::resolve(std::span<const migration::PlannedStep> steps) {
  std::set<std::string> names;
  for (const migration::PlannedStep& step : steps) {
    for (std::size_t i = 0; i < step.analyses.size(); ++i) {
      for (const migration::NameUse& use : migration::name_uses(step.statements[i].text, step.analyses[i])) {
        if (use.kind != migration::NameUse::Kind::kReference || !use.object.schema.empty() || use.is_optional)
          names.insert(use.object.name);
      }
    }
  }
  auto catalog = SYZYGY_TRY(session_.with_retries<migration::NamedObjects>(
      "resolve the names in the migrations", [&] { return session_.db().confining()->find(names, *layout_); }));
  migration::TenantBoundary boundary(*layout_, catalog);
  for (const migration::PlannedStep& step : steps) {
    const auto crossing = boundary.crossed_by(step);
    if (crossing && !is_exempt(step))
      return std::unexpected(migration::error_with(migration::kSharedObject, *crossing));
  }
  return catalog;
}

bool Confinement::is_exempt(const migration::PlannedStep& step) const {
  return exempt_.contains(migration::migration_id(step.step.id));
}

}  // namespace syzygy::applier
