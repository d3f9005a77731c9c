#include "migration/schema/attachments.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "migration/schema/schema.h"
#include "migration/sql/analysis/name_uses.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

constexpr const char* kGeneratedKind = "generated column";

bool has_column(const ColumnUser& user, const ObjectName& table, const std::string& column) {
  return std::ranges::any_of(user.columns, [&](const UsedColumn& used) { return used.is(table, column); });
}

bool is_generated_column(const ColumnUser& user, const Action& action) {
  return user.kind == kGeneratedKind && user.object.name == action.part && same_object(user.table, action.object);
}

// Whether the action creates, drops, alters or renames the user itself.
bool is_subject_of(const Action& action, const ColumnUser& user) {
  if (belongs_to_table(user.object.kind)) {
    return action.object.kind == user.object.kind && action.object.name == user.object.name &&
           same_object(action.on, user.table);
  }
  if (user.object.kind != ObjectKind::kOther)
    return !user.object.name.empty() && same_object(action.object, user.object);
  return action.object.kind == ObjectKind::kOther && action.object.name == user.object.name;
}

bool may_drop_anything(const std::string& statement, const Analysis& analysis) {
  return std::ranges::any_of(analysis.actions, [&](const Action& action) {
    // This is runs_unknown_code() without an extension's scripts, which drop only their own objects.
    if (action.is<op::Call, op::HiddenCode, op::Unknown>())
      return !is_split_block(statement) && to_lower(statement).contains("drop");
    const bool has_members = action.object.kind == ObjectKind::kSchema || action.object.kind == ObjectKind::kExtension;
    return action.is<op::DropOwned>() || (has_members && action.is<op::Drop>() && action.cascade);
  });
}

// The common statements that need no parsing. A routine depends on no column if its body is a string.
bool attaches_nothing(const std::string& statement, const Action& first) {
  if (!first.is<op::CreateRoutine>()) return first.is<op::Rights, op::CreateIndex, op::AddEnumValue>();
  const auto lacks = [&](std::string_view word) {
    return find_keyword(Dialect::kPostgres, statement, word) == std::string::npos;
  };
  return lacks("ATOMIC") && lacks("RETURN");
}

bool calls_nextval(const JsonValue& expression) {
  const JsonValue& name = postgres::list(postgres::child(expression, "FuncCall"), "funcname");
  return !name.empty() && postgres::view_of(name.back()) == "nextval";
}

// The sequence in nextval('s') or nextval('s'::regclass); it has no name if the expression is anything else.
ObjectName sequence_in(const JsonValue& expression) {
  using namespace postgres;
  const JsonValue& arguments = list(child(expression, "FuncCall"), "args");
  if (!calls_nextval(expression) || arguments.empty()) return {};
  const JsonValue& cast = child(arguments.front(), "TypeCast");
  const JsonValue& constant = child(cast.empty() ? arguments.front() : child(cast, "arg"), "A_Const");
  ObjectName sequence = relation_named(view(child(constant, "sval"), "sval"));
  sequence.kind = ObjectKind::kSequence;
  return sequence;
}

ColumnUser statistics_object(const JsonValue& node, const Analysis& analysis, const Schema& schema) {
  const JsonValue& relations = postgres::list(node, "relations");
  if (relations.empty() || !node.contains("defnames")) return {};
  const ObjectName table = resolved_in(analysis, postgres::relation(postgres::child(relations.front(), "RangeVar")));
  ColumnUser user{"statistics object", postgres::qualified(postgres::list(node, "defnames"), ObjectKind::kOther), table,
                  used_columns(node, table, analysis, schema)};
  for (const JsonValue& item : postgres::list(node, "exprs"))
    user.columns.push_back({table, postgres::text(item.front(), "name")});
  return user;
}

}  // namespace

// What a DO block removes is forgotten, and what it creates is not recorded, since any of it may be skipped.
void Attachments::apply(const std::string& statement, const Analysis& analysis, const Schema& schema) {
  if (may_drop_anything(statement, analysis)) {
    users_.clear();
    expressions_.clear();
  }
  for (const Action* action : in_order(analysis)) forget(*action);
  const Action& first = analysis.actions.front();
  if (analysis.is_block || first.is<op::Write, op::Session>() || (first.is<op::Create>() && first.temporary)) return;
  if (attaches_nothing(statement, first)) return;
  if (const auto tree = parse_postgres(statement); tree && !tree->root().empty())
    read(tree->root().front(), analysis, schema);
}

void Attachments::forget(const Action& action) {
  if (action.is<op::RenameObject, op::SetSchema>()) rename_object(action);
  if (action.is<op::RenameColumn>()) rename_column(action);
  if (action.is<op::DropColumn>()) {
    drop_users([&](const ColumnUser& user) { return has_column(user, action.object, action.part); });
  }
  if (action.is<op::DropColumn, op::DropDefault, op::SetDefault>()) {
    std::erase_if(users_, [&](const ColumnUser& user) { return is_generated_column(user, action); });
    std::erase_if(numbered_, [&](const UsedColumn& column) { return column.is(action.object, action.part); });
    std::erase_if(expressions_, [&](const ColumnUser& user) { return has_column(user, action.object, action.part); });
  }
  if (action.is<op::AlterPolicy>()) {  // the action does not say which
    std::erase_if(users_, [&](const ColumnUser& user) {
      return user.object.kind == ObjectKind::kPolicy && same_object(user.table, action.on);
    });
  }
  if (!action.is<op::Drop, op::CreateRule>() && !replaces(action)) return;
  if (user_names_.contains(action.object.name))
    std::erase_if(users_, [&](const ColumnUser& user) { return is_subject_of(action, user); });
  if (action.is<op::Drop>() && !belongs_to_table(action.object.kind)) drop(action.object);
}

void Attachments::drop(const ObjectName& object) {
  if (object.name.empty()) return;
  const auto is_it = [&](const ObjectName& name) { return same_object(name, object); };
  const auto goes_along = [&](const ColumnUser& user) {
    return is_it(user.table) || std::ranges::any_of(user.needs, is_it);
  };
  drop_users(goes_along);
  std::erase_if(expressions_, goes_along);
  std::erase_if(numbered_, [&](const UsedColumn& column) { return is_it(column.table); });
  std::erase_if(published_, [&](const Published& one) {
    return is_it(one.table) || (object.kind == ObjectKind::kOther && one.publication == object.name);
  });
}

// With whatever depends on them.
void Attachments::drop_users(const std::function<bool(const ColumnUser&)>& matches) {
  std::vector<ObjectName> dropped;
  for (const ColumnUser& user : users_) {
    if (matches(user) && user.table.name.empty()) dropped.push_back(user.object);
  }
  std::erase_if(users_, matches);
  for (const ObjectName& object : dropped) drop(object);
}

void Attachments::rename_object(const Action& action) {
  const ObjectName after = name_after(action);
  user_names_.insert(after.name);
  const auto follow = [&](ObjectName& name) {
    if (!belongs_to_table(name.kind) && !name.name.empty() && same_object(name, action.object))
      name = {name.kind, after.schema, after.name};
  };
  const auto follow_user = [&](ColumnUser& user) {
    if (is_subject_of(action, user)) user.object = {user.object.kind, after.schema, after.name};
    follow(user.table);
    std::ranges::for_each(user.needs, follow);
    std::ranges::for_each(user.columns, follow, &UsedColumn::table);
  };
  std::ranges::for_each(users_, follow_user);
  std::ranges::for_each(expressions_, follow_user);
  for (Published& one : published_) {
    if (action.object.kind == ObjectKind::kOther && one.publication == action.object.name) one.publication = after.name;
    follow(one.table);
  }
  std::ranges::for_each(numbered_, follow, &UsedColumn::table);
}

void Attachments::rename_column(const Action& action) {
  const auto follow = [&](UsedColumn& column) {
    if (column.is(action.object, action.part)) column.name = new_name_of(action);
  };
  for (ColumnUser& user : users_) {
    if (is_generated_column(user, action)) user.object.name = new_name_of(action);
    std::ranges::for_each(user.columns, follow);
  }
  for (ColumnUser& user : expressions_) std::ranges::for_each(user.columns, follow);
  std::ranges::for_each(numbered_, follow);
}

// A view without a column of a table is kept too, because a CASCADE passes through it. A policy may only call a
// function.
void Attachments::add(ColumnUser user) {
  user_names_.insert(user.object.name);
  if (!user.columns.empty() || is_relation(user.object.kind) || user.object.kind == ObjectKind::kPolicy)
    users_.push_back(std::move(user));
}

void Attachments::read(const JsonValue& node, const Analysis& analysis, const Schema& schema) {
  const Action& action = analysis.actions.front();
  const std::string_view type = node.key();
  const bool stores_query = action.is<op::View, op::CreateRoutine>() && type != "CreateSchemaStmt";
  if (stores_query || action.is<op::CreatePolicy, op::CreateRestrictivePolicy, op::CreateRule, op::CreateTrigger>()) {
    add({std::string(to_string(action.object.kind)), action.object, action.on,
         used_columns(node, action.on, analysis, schema), analysis.names});
  }
  if (type == "CreateStatsStmt") {
    add(statistics_object(node, analysis, schema));
  } else if (type == "CreatePublicationStmt" || type == "AlterPublicationStmt") {
    read_publication(node, analysis, schema);
  } else if ((type == "CreateStmt" || type == "AlterTableStmt") && !action.if_exists) {
    read_columns(node, analysis, schema);
  }
}

void Attachments::read_columns(const JsonValue& node, const Analysis& analysis, const Schema& schema) {
  const ObjectName& table = analysis.actions.front().object;
  node.walk([&](std::string_view key, const JsonValue& found) {
    if (postgres::view(found, "subtype") == "AT_ColumnDefault") {
      const UsedColumn column{table, postgres::text(found, "name")};
      if (calls_nextval(postgres::child(found, "def"))) numbered_.push_back(column);
      read_expression(postgres::child(found, "def"), column, analysis, schema);
    }
    if (key != "ColumnDef") return true;
    const std::string name = postgres::text(found, "colname");
    for (const JsonValue& item : postgres::list(found, "constraints")) {
      const JsonValue& value = postgres::child(item.front(), "raw_expr");
      const std::string_view type = postgres::view(item.front(), "contype");
      if (type == "CONSTR_DEFAULT" && calls_nextval(value)) numbered_.push_back({table, name});
      if (type == "CONSTR_DEFAULT" || type == "CONSTR_GENERATED")
        read_expression(value, {table, name}, analysis, schema);
      if (type == "CONSTR_GENERATED")
        add({kGeneratedKind, {ObjectKind::kNone, "", name}, table, used_columns(value, table, analysis, schema)});
    }
    return false;
  });
}

// Most defaults name only what is built in, and are not recorded.
void Attachments::read_expression(const JsonValue& expression, UsedColumn column, const Analysis& analysis,
                                  const Schema& schema) {
  if (expression.empty()) return;
  std::vector<ObjectName> needs{resolved_in(analysis, sequence_in(expression))};
  expression.walk([&](std::string_view key, const JsonValue& found) {
    if (key == "FuncCall")
      needs.push_back(
          resolved_in(analysis, postgres::qualified(postgres::list(found, "funcname"), ObjectKind::kFunction)));
    if (key == "typeName")
      needs.push_back(resolved_in(analysis, postgres::qualified(postgres::list(found, "names"), ObjectKind::kType)));
    return true;
  });
  std::erase_if(needs, [&](const ObjectName& name) { return !schema.exists(name); });
  if (needs.empty()) return;
  ObjectName table = column.table;
  expressions_.push_back({"expression", {}, std::move(table), {std::move(column)}, std::move(needs)});
}

// A publication with a column list sends no new column, but depends on those that it lists.
void Attachments::read_publication(const JsonValue& node, const Analysis& analysis, const Schema& schema) {
  const std::string name = postgres::text(node, "pubname");
  const std::string_view change = postgres::view(node, "action");
  const auto remove = [&](const std::function<bool(const ObjectName&)>& matches) {
    std::erase_if(published_, [&](const Published& one) { return one.publication == name && matches(one.table); });
    std::erase_if(users_, [&](const ColumnUser& user) {
      return user.object.kind == ObjectKind::kOther && user.object.name == name && matches(user.table);
    });
  };
  if (change == "AP_SetObjects") remove([](const ObjectName&) { return true; });
  if (postgres::flag(node, "for_all_tables")) published_.push_back({name, {}});
  for (const JsonValue& item : postgres::list(node, "pubobjects")) {
    const JsonValue& entry = postgres::child(item.front(), "pubtable");
    const ObjectName table = entry.empty()
                                 ? ObjectName{ObjectKind::kTable, postgres::text(item.front(), "name"), ""}
                                 : resolved_in(analysis, postgres::relation(postgres::child(entry, "relation")));
    if (change == "AP_DropObjects") {
      remove([&](const ObjectName& listed) { return same_object(listed, table); });
      continue;
    }
    ColumnUser user{"publication", {ObjectKind::kOther, "", name}, table, used_columns(entry, table, analysis, schema)};
    for (std::string& column : postgres::strings(postgres::list(entry, "columns")))
      user.columns.push_back({table, std::move(column)});
    add(std::move(user));
    if (!entry.contains("columns") && (!entry.empty() || !table.schema.empty())) published_.push_back({name, table});
  }
}

std::vector<ColumnUser> Attachments::users_of(const ObjectName& table, const std::string& column) const {
  std::vector<ColumnUser> found;
  std::ranges::copy_if(users_, std::back_inserter(found),
                       [&](const ColumnUser& user) { return has_column(user, table, column); });
  return found;
}

std::vector<ObjectName> Attachments::released_by(const Action& removal) const {
  std::vector<ObjectName> released;
  const auto goes_with_table = [&](const ColumnUser& user) {
    return removal.is<op::Drop>() && !user.table.name.empty() && same_object(user.table, removal.object);
  };
  for (const ColumnUser& user : users_) {
    if (goes_with_table(user) || (removal.is<op::Drop>() && is_subject_of(removal, user)))
      std::ranges::copy(user.needs, std::back_inserter(released));
  }
  for (const ColumnUser& user : expressions_) {
    if (goes_with_table(user) || has_column(user, removal.object, removal.part))
      std::ranges::copy(user.needs, std::back_inserter(released));
  }
  return released;
}

std::string Attachments::publication_of(const ObjectName& table) const {
  const auto found = std::ranges::find_if(published_, [&](const Published& one) {
    if (!one.table.name.empty()) return same_object(one.table, table);
    return one.table.schema.empty() || same_object({table.kind, one.table.schema, table.name}, table);
  });
  return found == published_.end() ? "" : found->publication;
}

bool Attachments::is_numbered(const ObjectName& table, const std::string& column) const {
  return std::ranges::any_of(numbered_, [&](const UsedColumn& one) { return one.is(table, column); });
}

}  // namespace syzygy::migration
