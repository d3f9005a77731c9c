// RENAME TO: a view serves one of the names for the duration of a deployment.
#include <fmt/format.h>

#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rules/common/messages.h"
#include "migration/source/orm_facts.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::recipes {
namespace {

std::vector<Fix> releases_for_view() {
  return {stage_fix("if old code uses nothing that fails on a view, rename the table before the deployment; "
                    "old code gets the view",
                    Stage::kPreDeploy),
          stage_fix("if new code uses nothing that fails on a view, give new code the view, and rename the table after "
                    "the deployment",
                    Stage::kPostDeploy)};
}

// A library that reads the catalog finds no index on a view.
std::unexpected<Error> ask_about_cached_view(const Context& context, const Action& rename) {
  return ask_about_bridge(
      context,
      fmt::format(
          "renames {} to {}, so one release must use a view. A model with self.table_name = \"{}\" needs no rename",
          describe(rename.object), new_name_of(rename), rename.object.name),
      "On a view, Active Record cannot use unique_by, or load records with group(:id). TRUNCATE, COPY, MERGE, xmin and "
      "ON CONFLICT ON CONSTRAINT can fail too. Which release uses none of these on this table?",
      releases_for_view());
}

std::unexpected<Error> ask_about_view(const Context& context, const Action& rename) {
  if (facts_of(context.options.orm).reads_catalog) return ask_about_cached_view(context, rename);
  return ask_about_bridge(
      context, "renames " + describe(rename.object) + " to " + new_name_of(rename) + ", so one release must use a view",
      "These fail on a view: GROUP BY the primary key while selecting other columns, ON CONFLICT ON CONSTRAINT, xmin, "
      "MERGE before PostgreSQL 17, TRUNCATE and COPY. Which release uses none of these on this table?",
      releases_for_view());
}

// Inside a string literal that format() reads.
std::string doubled(std::string_view text) {
  std::string twice;
  for (const char c : text) {
    twice.push_back(c);
    if (c == '\'' || c == '%') twice.push_back(c);
  }
  return twice;
}

// The table's owner has no explicit privileges that could be copied, and needs none as the owner of the view.
std::string same_owner(const std::string& view, const std::string& table) {
  return fmt::format(R"(  FOR given IN
    SELECT relowner::regrole AS owner FROM pg_class WHERE oid = {1}::regclass AND pg_get_userbyid(relowner) <> current_user
  LOOP
    EXECUTE format('ALTER VIEW %s OWNER TO %s', {0}, given.owner);
  END LOOP;
)",
                     as_sql_text(view), as_sql_text(table));
}

// The view must not allow more than the table: revoke what default privileges granted, and apply row security for the
// caller instead of the owner.
std::string no_more_open(const std::string& view, const std::string& table) {
  return fmt::format(R"(  FOR given IN
    SELECT DISTINCT CASE WHEN acl.grantee = 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END AS who
      FROM pg_class, aclexplode(relacl) AS acl WHERE pg_class.oid = {0}::regclass AND acl.grantee <> relowner
  LOOP
    EXECUTE format('REVOKE ALL ON {1} FROM %s', given.who);
  END LOOP;
  IF (SELECT relrowsecurity FROM pg_class WHERE oid = {2}::regclass) THEN
    IF current_setting('server_version_num')::int < 150000 THEN
      RAISE EXCEPTION 'row level security of % does not hold through a view before PostgreSQL 15', {2}
        USING HINT = 'Keep the name of the table, or rename it while no code runs.';
    END IF;
    EXECUTE 'ALTER VIEW {1} SET (security_invoker = true)';
  END IF;
)",
                     as_sql_text(view), doubled(view), as_sql_text(table));
}

std::string require_kept_privileges(const PrivilegeWatch& watch, const std::string& view) {
  return fmt::format(R"(  SELECT reason INTO problem FROM (
    {}
  ) AS problems (reason);
  IF problem IS NOT NULL THEN
    RAISE EXCEPTION '%: %', {}, problem
      USING HINT = 'The table and the view are intact. Remove the cause and rerun this migration.';
  END IF;
)",
                     watch.lost_changes(), as_sql_text("cannot drop view " + view));
}

// `filter` continues the condition on the columns.
std::string copy_defaults(const std::string& view, const std::string& table, const std::string& filter) {
  return fmt::format(R"(  FOR given IN
    SELECT attname, pg_get_expr(adbin, adrelid) AS value FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid
      JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
      WHERE attrelid = {1}::regclass{2} AND attgenerated = ''
  LOOP
    EXECUTE format('ALTER VIEW %s ALTER COLUMN %I SET DEFAULT %s', {0}, given.attname, given.value);
  END LOOP;
)",
                     as_sql_text(view), as_sql_text(table), filter);
}

// Whether a later action gives a column of the renamed table its values from another sequence.
bool switches_sequence(const Context& context, const Action& rename, const Action& later) {
  const ObjectName renamed{rename.object.kind, rename.object.schema, new_name_of(rename)};
  if (!later.is<op::SetDefault>() || !same_object(later.object, renamed)) return false;
  const std::string function = "nextval";
  return later.is<op::AddIdentity>() ||
         has_any_name(context.later_default(renamed, later.part).value_or(""), {&function, 1});
}

// Through a view without defaults, SET c = DEFAULT writes NULL, and a domain's default hides the table's.
std::string same_defaults(const Context& context, const Action& rename, const std::string& view,
                          const std::string& table) {
  // An earlier DROP DEFAULT may wait for the deployment. The view's copy would then block the DROP SEQUENCE after it.
  std::string filter;
  for (const Analysis& earlier : context.earlier()) {
    for (const Action& action : earlier.actions) {
      if (!action.is<op::DropDefault>() || !same_object(action.object, rename.object)) continue;
      const KnownColumn* column = context.schema.column(rename.object, action.part);
      if (column == nullptr || !column->has_default) filter += " AND attname <> " + as_sql_text(action.part);
    }
  }
  // If the view kept the old sequence, the two releases would draw the same numbers.
  for (const Analysis& later : context.later()) {
    for (const Action& action : later.actions) {
      if (switches_sequence(context, rename, action)) filter += " AND attname <> " + as_sql_text(action.part);
    }
  }
  return copy_defaults(view, table, filter);
}

// Rails renames a table's sequence with ALTER TABLE, and looks its name up.
bool renames_looked_up_sequence(const Context& context, const Action& rename) {
  return facts_of(context.options.orm).reads_catalog &&
         context.schema.kind_of(rename.object) == ObjectKind::kSequence && rename.object.name.ends_with("_seq");
}

Replacement rename_table(const Context& context, const Action& action, const ClassifiedAction& classified) {
  if (is_pre(classified)) return std::nullopt;
  SYZYGY_TRY(check_rename_is_statement(context));
  if (renames_looked_up_sequence(context, action)) return Pieces{principal_piece(Stage::kPostDeploy)};
  const bool name_reused = context.any_later(action.object, [](const Action& later) { return later.is<op::Create>(); });
  const bool retyped = context.any_later({action.object.kind, action.object.schema, new_name_of(action)},
                                         [](const Action& later) { return later.is<op::AlterColumnType>(); });
  if (name_reused || retyped) {
    return context.refuse("renames " + describe(action.object) +
                              ", and a view under the old name would keep the migration from " +
                              (name_reused ? "reusing that name" : "changing a column's type"),
                          {model_fix("do that in a later release"), keep_name_fix(), unsplit_fix()});
  }
  if (!context.options.bridge_renames || !context.answer) return ask_about_view(context, action);
  const bool before = context.answer == Stage::kPreDeploy;
  const ObjectName view_name{ObjectKind::kView, action.object.schema,
                             before ? action.object.name : new_name_of(action)};
  const std::string view = context.name_of_table(view_name);
  const std::string table = context.name_beside(action, before ? new_name_of(action) : action.object.name);
  const std::string create = "CREATE VIEW " + view + " AS SELECT * FROM " + table;
  const std::string of_table = as_sql_text(table) + "::regclass";
  const auto watch = PrivilegeWatch::of_view(table, view);
  const std::string privileges =
      granting_block(same_defaults(context, action, view, table) + same_owner(view, table) + no_more_open(view, table) +
                     copy_privileges("pg_class, aclexplode(relacl) AS acl WHERE pg_class.oid = " + of_table +
                                         " AND acl.grantee <> relowner",
                                     as_sql_text("ON " + view) + "::text") +
                     copy_privileges("pg_attribute, aclexplode(attacl) AS acl WHERE attrelid = " + of_table +
                                         " AND attnum > 0 AND NOT attisdropped",
                                     "format('(%I) ON %s', attname, " + as_sql_text(view) + ")") +
                     watch.record());
  const Undo undo = reversal_of(Action(op::CreateView{}, view_name), context.initial);
  Pieces pieces{auxiliary_piece(Stage::kPreDeploy, 0, create, undo, "DROP VIEW IF EXISTS " + view),
                auxiliary_piece(Stage::kPreDeploy, 0, privileges, undo),
                auxiliary_piece(Stage::kPostDeploy, 0, "DROP VIEW " + view, obstacle_in(Action(op::Drop{}, view_name)),
                                create + ";\n" + privileges)};
  pieces[1].acts_as = analyze_statement(Dialect::kPostgres, create);
  pieces.back().acts_as = analyze_statement(Dialect::kPostgres, pieces.back().text);
  pieces.back().text = guarded_block(require_kept_privileges(watch, view), pieces.back().text);
  if (!before)
    pieces.back().down.order = Piece::Down::Order::kAfterAuthors;  // the author's down migration frees the name
  pieces.insert(before ? pieces.begin() : pieces.end(), principal_piece(*context.answer));
  return pieces;
}

}  // namespace

const Recipe kRenameTable{.applies = is_table_action<op::RenameObject>, .rewrite = rename_table};

}  // namespace syzygy::migration::recipes
