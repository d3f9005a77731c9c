#include "migration/tenants/boundary.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/name.h"
#include "base/text.h"
#include "migration/effects/operation_traits.h"
#include "migration/source/order.h"
#include "migration/source/shared_marker.h"
#include "migration/source/step_identity.h"
#include "migration/source/steps.h"
#include "migration/sql/analysis/deduplication.h"
#include "migration/sql/analysis/schema_choice.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

constexpr const char* kMoveToSharedProject =
    "move the statement to a separate migrations directory that runs without tenants";

// The value of the placeholder in OwnSchemaTexts.
constexpr const char* kOwnSchemaStandIn = "syzygy_own_schema";

// A tenant's text has its own name for the placeholder. If a file spells out that name, the lead refuses it.
bool is_own_schema(const std::string& schema, const TenantLayout& layout) {
  return schema == kOwnSchemaStandIn || (!schema.empty() && schema == layout.own && layout.own != layout.lead);
}

// nullopt if no statement of the step has the placeholder.
std::optional<PlannedStep> with_own_schema_apart(const PlannedStep& step, const OwnSchemaTexts& texts) {
  const auto has_placeholder = [&](const Statement& statement) { return texts.contains(statement.text); };
  if (std::ranges::none_of(step.statements, has_placeholder)) return std::nullopt;
  PlannedStep changed = step;
  for (Statement& statement : changed.statements) {
    if (has_placeholder(statement)) statement.text = texts.at(statement.text);
  }
  return with_written_names(std::move(changed));
}

void add_own_schema_texts(const Script& of_lead, const Script& with_stand_in, OwnSchemaTexts& texts) {
  if (of_lead.text == with_stand_in.text) return;
  const auto before = statements_of(Dialect::kPostgres, of_lead);
  const auto after = statements_of(Dialect::kPostgres, with_stand_in);
  if (!before || !after || before->size() != after->size()) return;
  for (std::size_t i = 0; i < before->size(); ++i) {
    if ((*before)[i].text != (*after)[i].text) texts.emplace((*before)[i].text, (*after)[i].text);
  }
}

ObjectName placed_in(std::string schema, const ObjectName& object) {
  return {object.kind, std::move(schema), object.name};
}

bool is_server_schema(std::string_view schema) { return schema.starts_with("pg_") || schema == "information_schema"; }

bool changes_global_object(const Action& action) {
  const ObjectKind kind = action.object.kind;
  if (kind != ObjectKind::kSchema && kind != ObjectKind::kExtension && kind != ObjectKind::kRole) return false;
  return action.is<op::Drop, op::Rename, op::SetSchema>() || (action.is<op::Create>() && !action.if_exists);
}

Diagnostic boundary_diagnostic(const PlannedStep& step, const Statement& statement, std::string problem,
                               std::string fix) {
  return {.file = step.file,
          .place = statement.place,
          .problem = std::move(problem),
          .fixes = {
              edit_fix(std::move(fix)),
              {Fix::Kind::kMarker, "if that is intended, also for every future tenant, add this line to the migration",
               "-- syzygy:" + std::string(kAllowSharedMarker)},
              {Fix::Kind::kSetting,
               "if it is intended and the migration is already merged, add this as the first line of syzygy.toml",
               "allow_shared = [\"" + migration_id(step.step.id).value + "\"]"}}};
}

}  // namespace

std::string schema_of_tenant(std::string_view application) {
  if (application.starts_with(kTenantApplicationPrefix)) application.remove_prefix(kTenantApplicationPrefix.size());
  return std::string(application);
}

std::optional<Diagnostic> TenantBoundary::crossed_by(const PlannedStep& written) {
  const auto apart = with_own_schema_apart(written, layout_.own_schema_texts);
  const PlannedStep& step = apart ? *apart : written;
  std::optional<Diagnostic> first;
  const auto report = [&](const Statement& statement, const std::optional<Crossing>& crossing) {
    if (crossing && !first) first = boundary_diagnostic(step, statement, crossing->problem, crossing->fix);
  };
  const Statement* path_setting = nullptr;
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    const Statement& statement = step.statements[i];
    const Analysis& analysis = step.analyses[i];
    for (const Action& action : analysis.actions) {
      if (replaces_path(action)) path_setting = &statement;
      may_have_any_ |= runs_unknown_code(action) && !is_split_block(statement.text);
      may_have_implicit_ |=
          action.is<op::Create, op::AddColumn, op::AddConstraint, op::AddIdentity, op::RenameConstraint>();
      if (!changes_global_object(action)) continue;
      report(statement,
             Crossing{"all tenants share " + describe(action.object) +
                          ", but this statement would run once for each of them",
                      std::string(action.is<op::Create>() ? "create it only if it does not exist, or " : "") +
                          kMoveToSharedProject});
    }
    for (NameUse& use : name_uses(statement.text, analysis)) {
      if (is_own_schema(use.object.schema, layout_)) {
        use.object.schema.clear();
        // The name cannot fall through to another schema, but a lead in `public` may hold a shared object.
        if (has(layout_.own, use.object)) report(statement, of_unqualified(use, step.step, analysis.is_block));
      } else if (!use.object.schema.empty()) {
        report(statement, of_qualified(use));
      } else if (path_setting != nullptr && use.kind != NameUse::Kind::kReference) {
        report(*path_setting, Crossing{"this statement replaces each tenant's search_path, so " + sql_name(use.object) +
                                           " would no longer be the tenant's own",
                                       "remove the statement"});
      } else {
        report(statement, of_unqualified(use, step.step, analysis.is_block));
      }
      note(use);
    }
  }
  return first;
}

bool TenantBoundary::replaces_path(const Action& action) const {
  if (!sets(action, "search_path")) return action.is<op::ResetAll>();
  const std::vector<std::string>& path = action.get<op::Set>().search_path;
  return path.empty() || !is_own_schema(path.front(), layout_);
}

std::optional<TenantBoundary::Crossing> TenantBoundary::of_qualified(const NameUse& use) const {
  const ObjectName& object = use.object;
  if (is_server_schema(object.schema)) return std::nullopt;
  const std::string unqualify = "write " + sql_name(object.name) + " without the schema";
  // Generators write `public` for the working schema, whichever schema leads.
  const bool may_mean_own =
      object.schema == "public" || object.schema == layout_.lead || layout_.tenants.contains(object.schema);
  if (may_mean_own && is_in_every_tenant(object))
    return Crossing{"every tenant would use " + sql_name(object) + " instead of its own " + sql_name(object.name),
                    unqualify};
  if (use.kind == NameUse::Kind::kReference) return std::nullopt;
  return Crossing{std::string("this statement would ") +
                      (use.kind == NameUse::Kind::kCreation ? "create " : "change ") + sql_name(object) +
                      " once for each tenant",
                  "if each tenant has its own, " + unqualify + "; otherwise " + kMoveToSharedProject};
}

std::optional<TenantBoundary::Crossing> TenantBoundary::of_unqualified(const NameUse& use, const Step& step,
                                                                       bool is_conditional) const {
  using Origin = NamedObjects::Origin;
  if (use.kind == NameUse::Kind::kReference || use.kind == NameUse::Kind::kCreation) return std::nullopt;
  const auto changes = [&](const std::string& schema) {
    return Crossing{"this statement would change " + sql_name(placed_in(schema, use.object)) +
                        " once for each tenant, because a tenant has no " + sql_name(use.object) + " of its own",
                    std::string("if all tenants share it, ") + kMoveToSharedProject +
                        "; otherwise create it in the tenant's schema first"};
  };
  if (has(layout_.own, use.object))
    return is_only_in_lead(use, step) ? std::optional(changes(layout_.lead)) : std::nullopt;
  // The applier gives such a name the tenant's schema. The lead refuses one that can only mean the shared object.
  const bool may_mean_own =
      layout_.own != layout_.lead || use.object.kind == ObjectKind::kFunction || layout_.created.contains(use.object);
  if (use.is_optional && may_mean_own) return std::nullopt;
  // The server checks a transaction before it commits.
  if (may_have_any_ || (is_conditional && step.atomic)) return std::nullopt;
  for (const std::string& schema : catalog_.path) {
    if (!has(schema, use.object)) continue;
    const Origin origin = catalog_.objects.at(placed_in(schema, use.object));
    if (origin == Origin::kMaybeImplicit && may_have_implicit_) return std::nullopt;
    return changes(schema);
  }
  return std::nullopt;
}

bool TenantBoundary::has(const std::string& schema, const ObjectName& object) const {
  const auto noted = schema == layout_.own ? exists_.find(placed_in("", object)) : exists_.end();
  return noted != exists_.end() ? noted->second : catalog_.objects.contains(placed_in(schema, object));
}

bool TenantBoundary::is_in_every_tenant(const ObjectName& object) const {
  if (layout_.listed_from.contains(object.schema + "." + object.name)) return false;
  const auto found = catalog_.objects.find(object);
  if (found != catalog_.objects.end() && found->second == NamedObjects::Origin::kExtension) return false;
  if (layout_.own != layout_.lead || exists_.contains(placed_in("", object))) return has(layout_.own, object);
  // The lead's schema may hold shared objects too.
  if (!catalog_.shows_tenants) return layout_.created.contains(placed_in("", object));
  return std::ranges::any_of(layout_.tenants, [&](const std::string& schema) { return has(schema, object); });
}

// A post-deploy step reaches the lead first, where a shared table in `public` looks like one of its own.
bool TenantBoundary::is_only_in_lead(const NameUse& use, const Step& step) const {
  if (layout_.own != layout_.lead || layout_.lead != "public") return false;
  if (exists_.contains(use.object) || layout_.created.contains(use.object)) return false;
  if (layout_.listed_from.contains("public." + use.object.name)) return true;
  const bool tenants_may_be_ahead = step.stage != Stage::kPostDeploy || step.direction == Direction::kDown;
  if (use.kind == NameUse::Kind::kRemoval && tenants_may_be_ahead) return false;
  return catalog_.shows_tenants && !is_in_every_tenant(use.object);
}

void TenantBoundary::note(const NameUse& use) {
  if (!use.object.schema.empty() && use.object.schema != "pg_temp") return;
  if (use.kind == NameUse::Kind::kCreation) exists_[placed_in("", use.object)] = true;
  // A function may have further overloads, and a temporary table may have hidden another.
  if (use.kind == NameUse::Kind::kRemoval && use.object.kind != ObjectKind::kFunction && use.object.schema.empty())
    exists_[use.object] = false;
}

std::optional<Diagnostic> silent_crossing(const PlannedStep& written, const TenantLayout& layout) {
  const auto apart = with_own_schema_apart(written, layout.own_schema_texts);
  const PlannedStep& step = apart ? *apart : written;
  std::set<std::string> peers = layout.tenants;
  peers.insert({layout.lead, "public"});
  if (is_own_schema(layout.own, layout)) peers.erase(layout.own);
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    const Statement& statement = step.statements[i];
    const auto schema = fixed_path_of_routine(statement.text, step.analyses[i]);
    if (schema && !is_own_schema(*schema, layout)) {
      return boundary_diagnostic(step, statement,
                                 "this routine has a fixed search_path, so in every tenant it would use the tables of "
                                 "schema " +
                                     escape_controls(*schema) + " instead of the tenant's own",
                                 "give it the clause SET search_path FROM CURRENT instead, which keeps the path of "
                                 "each tenant");
    }
    if (searches_all_schemas(statement.text, step.analyses[i], peers)) {
      return boundary_diagnostic(
          step, statement,
          "this code searches the catalog, where it may find another tenant's object and skip its own change",
          "compare the object's schema with current_schema(), or find the object with to_regclass() or to_regtype()");
    }
  }
  return std::nullopt;
}

PlannedStep unplanned_step(const StepId& id, const Script& script) {
  PlannedStep step;
  step.step.id = id;
  step.file = script.path;
  step.statements = statements_of(Dialect::kPostgres, script).value_or(std::vector<Statement>{});
  return with_written_names(std::move(step));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the step is changed and returned
PlannedStep with_written_names(PlannedStep step) {
  std::tie(step.statements, step.analyses) = read_statements(Dialect::kPostgres, std::move(step.statements)).whole();
  return step;
}

OwnSchemaTexts own_schema_texts(const Listing& listing, SourceOptions source) {
  const auto has_placeholder = [](const SourceFile& file) { return to_lower(file.text).contains("defaultschema"); };
  if (std::ranges::none_of(listing.files, has_placeholder)) return {};
  source.notes = nullptr;
  const auto of_lead = read_listing(listing, source);
  source.placeholders["flyway:defaultSchema"] = kOwnSchemaStandIn;
  const auto with_stand_in = read_listing(listing, source);
  if (!of_lead || !with_stand_in || of_lead->size() != with_stand_in->size()) return {};
  OwnSchemaTexts texts;
  for (std::size_t i = 0; i < of_lead->size(); ++i) {
    const Migration& before = (*of_lead)[i];
    const Migration& after = (*with_stand_in)[i];
    add_own_schema_texts(before.up, after.up, texts);
    if (before.down && after.down) add_own_schema_texts(*before.down, *after.down, texts);
    if (before.step == 1) add_own_schema_texts(original_of(before).up, original_of(after).up, texts);
  }
  return texts;
}

std::set<ObjectName> created_by(const std::vector<Migration>& directory, const OwnSchemaTexts& texts) {
  std::set<ObjectName> created;
  for (const Migration& migration : directory) {
    PlannedStep step = unplanned_step(migration.id, migration.up);
    if (auto apart = with_own_schema_apart(step, texts)) step = std::move(*apart);
    for (std::size_t i = 0; i < step.statements.size(); ++i) {
      for (const NameUse& use : name_uses(step.statements[i].text, step.analyses[i])) {
        const bool is_own = use.object.schema.empty() || use.object.schema == kOwnSchemaStandIn;
        if (use.kind == NameUse::Kind::kCreation && is_own) created.insert(placed_in("", use.object));
      }
    }
  }
  return created;
}

std::set<std::string> tables_read_by(std::string_view query) {
  const Analysis analysis = analyze_statement(Dialect::kPostgres, query);
  std::set<std::string> tables;
  for (const ObjectName& name : analysis.names) {
    if (name.kind == ObjectKind::kTable)
      tables.insert((name.schema.empty() ? "public" : name.schema) + "." + name.name);
  }
  return tables;
}

bool may_use_shared(const Migration& migration, Direction direction, const std::vector<std::string>& setting) {
  const Migration& original = original_of(migration);
  const auto names_it = [&](const std::string& name) {
    return belongs_to(migration.id, StepId{name}) || names_migration(name, original);
  };
  if (std::ranges::any_of(setting, names_it) || allows_shared(original.up)) return true;
  return direction == Direction::kDown && original.down && allows_shared(*original.down);
}

}  // namespace syzygy::migration
