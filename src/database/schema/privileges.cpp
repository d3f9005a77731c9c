#include "schema/privileges.h"

#include <algorithm>
#include <set>
#include <utility>

#include "db/driver.h"
#include "db/postgres/connect.h"
#include "db/quote.h"
#include "db/split_support.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::schema {
namespace {

namespace op = migration::op;

// Each query takes one name, and returns what is missing and the statement that grants it, or no row.
constexpr std::string_view kLacksOwnership = R"sql(
select pg_catalog.format('role %I does not own %s', current_user, oid::pg_catalog.regclass),
       pg_catalog.format('GRANT %s TO %I', relowner::pg_catalog.regrole, current_user)
from pg_catalog.pg_class where oid = pg_catalog.to_regclass($1) and not pg_catalog.pg_has_role(relowner, 'USAGE'))sql";
constexpr std::string_view kLacksCreate = R"sql(
select pg_catalog.format('role %I may not create objects in schema %I', current_user, nspname),
       pg_catalog.format('GRANT CREATE ON SCHEMA %I TO %I', nspname, current_user)
from pg_catalog.pg_namespace where nspname = coalesce(nullif($1, ''), pg_catalog.current_schema())
  and not pg_catalog.has_schema_privilege(oid, 'CREATE'))sql";
constexpr std::string_view kLacksReferences = R"sql(
select pg_catalog.format('role %I may not refer to %s', current_user, id),
       pg_catalog.format('GRANT REFERENCES ON %s TO %I', id, current_user)
from pg_catalog.to_regclass($1) id where not pg_catalog.has_any_column_privilege(id, 'REFERENCES'))sql";
// Whether the role may skip them is tried afterwards, because hosted services grant that outside the catalog.
constexpr std::string_view kHasRowsToSkipTriggersFor = R"sql(
select pg_catalog.format('role %I cannot skip the triggers of %s', current_user, id), ''
from pg_catalog.to_regclass($1) id
where exists (select from (select id union select relid from pg_catalog.pg_partition_tree(id)) parts (part)
              where pg_catalog.pg_relation_size(part) > 0))sql";
// A role cannot resolve a qualified name in a schema that it may not use.
constexpr std::string_view kUnusableSchemas = R"sql(
select nspname, pg_catalog.format('role %I may not use schema %I', current_user, nspname),
       pg_catalog.format('GRANT USAGE ON SCHEMA %I TO %I', nspname, current_user)
from pg_catalog.pg_namespace where not pg_catalog.has_schema_privilege(oid, 'USAGE'))sql";
constexpr std::string_view kOwnedTable = R"sql(
select from pg_catalog.pg_class
where relkind in ('r', 'p') and relpersistence <> 't' and pg_catalog.pg_has_role(relowner, 'USAGE') limit 1)sql";

struct Need {
  std::string_view query;
  std::string name;
  std::string schema;  // that the name is in, if it says so
  std::string file;
};

bool changes_resolution(const migration::Action& action) {
  return sets(action, "role") || sets(action, "session_authorization") || sets(action, "search_path");
}

bool lies_in_schema(const migration::ObjectName& object) {
  using enum migration::ObjectKind;
  return is_relation(object.kind) || object.kind == kFunction || object.kind == kType || object.kind == kDomain;
}

// After these, the role may have other privileges than it has now.
bool may_grant_privileges(const migration::Action& action) {
  return action.is<op::ReassignOwned>() || (action.is<op::Grant>() && !lies_in_schema(action.on));
}

class NeedFinder {
 public:
  std::vector<Need> find(std::span<const migration::PlannedStep> pending) && {
    for (const migration::PlannedStep& step : pending) {
      file_ = step.file;
      for (std::size_t i = 0; i < step.statements.size(); ++i) {
        const migration::Analysis& analysis = step.analyses[i];
        if (std::ranges::any_of(analysis.actions, may_grant_privileges)) return std::move(needs_);
        if (std::ranges::any_of(analysis.actions, changes_resolution)) break;
        note_statement(step.statements[i].text, analysis);
      }
    }
    return std::move(needs_);
  }

 private:
  void note_statement(const std::string& text, const migration::Analysis& analysis) {
    if (analysis.is_block && !migration::is_split_block(text)) return;  // it may skip its statements
    const auto backfill = migration::read_backfill(text);
    for (const migration::Action& action : analysis.actions) {
      if (backfill && backfill->triggers == migration::Triggers::kSkip && action.is<op::Update>())
        need(kHasRowsToSkipTriggersFor, action.object);
      note_action(action, analysis.alters_table);
    }
  }

  void note_action(const migration::Action& action, bool alters_table) {
    if (action.temporary) {
      own_.insert(action.object.name);
      return;
    }
    const bool changes_table = action.is<op::AddColumn, op::DropColumn, op::RenameColumn, op::CreateIndex>();
    if (alters_table || changes_table) need(kLacksOwnership, action.table());
    if (action.is<op::Create>() && lies_in_schema(action.object)) {
      const std::string& schema = action.table().schema;
      add({kLacksCreate, schema, schema, file_});
      if (!action.if_exists && is_relation(action.object.kind)) own_.insert(action.object.name);
    }
    note_reference(action);
    for (const migration::Action& part : parts_of(action)) note_reference(part);
  }

  void note_reference(const migration::Action& action) {
    if (action.is<op::AddConstraint>() && constraint_kind(action) == migration::ConstraintKind::kForeignKey)
      need(kLacksReferences, action.other);
  }

  void need(std::string_view query, const migration::ObjectName& relation) {
    if (!relation.name.empty() && !own_.contains(relation.name))
      add({query, db::quoted_name(relation), relation.schema, file_});
  }

  void add(Need one) {
    if (seen_.emplace(one.query, one.name).second) needs_.push_back(std::move(one));
  }

  std::string file_;
  std::set<std::string> own_;  // the relations that the steps create
  std::set<std::pair<std::string_view, std::string>> seen_;
  std::vector<Need> needs_;
};

db::Sql<PrivilegeReport> ask_database(db::Driver& database, std::vector<Need> needs) {
  const auto general = SYZYGY_TRY(database.query_all({{std::string(kOwnedTable)}, {std::string(kUnusableSchemas)}}));
  PrivilegeReport report{.owns_tables = !general[0].empty(), .missing = {}};
  for (const db::Row& schema : general[1]) {
    const auto first = std::ranges::find(needs, schema[0], &Need::schema);
    if (first == needs.end()) continue;
    report.missing.push_back({first->file, schema[1], schema[2]});
    std::erase_if(needs, [&](const Need& need) { return need.schema == schema[0]; });
  }
  if (needs.empty()) return report;
  std::vector<db::Query> queries;
  queries.reserve(needs.size());
  for (const Need& need : needs) queries.push_back({std::string(need.query), {need.name}});
  const auto answers = SYZYGY_TRY(database.query_all(queries));
  for (std::size_t i = 0; i < needs.size(); ++i) {
    if (answers[i].empty()) continue;
    MissingPrivilege missing{needs[i].file, answers[i].front()[0], answers[i].front()[1]};
    if (missing.grant.empty()) missing.grant = SYZYGY_TRY(database.split_support()->grant_to_skip_triggers());
    if (!missing.grant.empty()) report.missing.push_back(std::move(missing));
  }
  return report;
}

}  // namespace

Result<PrivilegeReport> check_privileges(std::span<const migration::PlannedStep> pending, const std::string& url,
                                         const db::TargetOptions& options) {
  std::vector<Need> needs = NeedFinder().find(pending);
  if (needs.empty()) return PrivilegeReport{};
  const auto database = SYZYGY_TRY(db::postgres_driver(url, options));
  SYZYGY_TRY(database->connect());
  auto report = ask_database(*database, std::move(needs));
  if (!report) return std::unexpected(db::to_error(report.error(), *database, "read the role's privileges"));
  return std::move(*report);
}

}  // namespace syzygy::schema
