#include "migration/rewrite/sql/deparse.h"

#include <pg_query.h>
#include <protobuf/pg_query.pb-c.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>
#include <vector>

#include "base/join.h"
#include "base/sha256.h"
#include "base/utf8.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// A statement's tree in its own arena, so that nodes can be moved or removed without tracking ownership.
class Tree {
 public:
  // Null if the text is not one statement, is too large, or is nested too deeply for the decoder's stack.
  static std::unique_ptr<Tree> read(std::string_view statement) {
    // Parse as JSON first: that parser limits nesting, and the protobuf decoder does not.
    if (statement.size() > kDeparseBytesMax || !parse_postgres(statement)) return nullptr;
    const std::string text(statement);
    PgQueryProtobufParseResult parsed = pg_query_parse_protobuf(text.c_str());
    auto tree = std::make_unique<Tree>();
    if (parsed.error == nullptr) {
      tree->result_ = pg_query__parse_result__unpack(&tree->allocator_, parsed.parse_tree.len,
                                                     reinterpret_cast<const std::uint8_t*>(parsed.parse_tree.data));
    }
    pg_query_free_protobuf_parse_result(parsed);
    const bool one =
        tree->result_ != nullptr && tree->result_->n_stmts == 1 && tree->result_->stmts[0]->stmt != nullptr;
    return one ? std::move(tree) : nullptr;
  }

  [[nodiscard]] PgQuery__Node* statement() const { return result_->stmts[0]->stmt; }

  // Deparses the tree and checks that the result round-trips. The deparser can omit quotes, which would change a name.
  std::optional<std::string> write() {
    auto text = deparse();
    const auto again = text ? read(*text) : nullptr;
    return again != nullptr && again->deparse() == text ? text : std::nullopt;
  }

  char* keep(std::string_view text) {
    auto* copy = static_cast<char*>(allocate(this, text.size() + 1));
    std::memcpy(copy, text.data(), text.size());
    copy[text.size()] = '\0';
    return copy;
  }

  template <class T>
  T* make(const T& value) {
    return new (allocate(this, sizeof(T))) T(value);
  }
  PgQuery__Node** list(std::vector<PgQuery__Node*> nodes) {
    auto* copy = static_cast<PgQuery__Node**>(allocate(this, sizeof(PgQuery__Node*) * (nodes.size() + 1)));
    std::ranges::copy(nodes, copy);
    return copy;
  }

 private:
  static void* allocate(void* self, std::size_t size) {
    auto& blocks = static_cast<Tree*>(self)->blocks_;
    blocks.push_back(std::make_unique<std::max_align_t[]>(size / sizeof(std::max_align_t) + 1));
    return blocks.back().get();
  }
  static void release(void*, void*) {}  // the arena frees everything

  std::optional<std::string> deparse() {
    std::string packed(pg_query__parse_result__get_packed_size(result_), '\0');
    pg_query__parse_result__pack(result_, reinterpret_cast<std::uint8_t*>(packed.data()));
    PgQueryDeparseResult written = pg_query_deparse_protobuf({packed.size(), packed.data()});
    std::optional<std::string> text;
    if (written.error == nullptr && written.query != nullptr) text = written.query;
    pg_query_free_deparse_result(written);
    return text;
  }

  std::vector<std::unique_ptr<std::max_align_t[]>> blocks_;
  ProtobufCAllocator allocator_{allocate, release, this};
  PgQuery__ParseResult* result_ = nullptr;
};

PgQuery__AlterTableStmt* alter_table(const Tree& tree) {
  PgQuery__Node* node = tree.statement();
  return node->node_case == PG_QUERY__NODE__NODE_ALTER_TABLE_STMT ? node->alter_table_stmt : nullptr;
}

// Removes all subcommands but the n-th, and returns it.
PgQuery__AlterTableCmd* keep_command(const Tree& tree, std::size_t position) {
  PgQuery__AlterTableStmt* statement = alter_table(tree);
  if (statement == nullptr || position >= statement->n_cmds) return nullptr;
  PgQuery__Node* command = statement->cmds[position];
  if (command->node_case != PG_QUERY__NODE__NODE_ALTER_TABLE_CMD) return nullptr;
  statement->cmds[0] = command;
  statement->n_cmds = 1;
  return command->alter_table_cmd;
}

PgQuery__ColumnDef* column_of(const PgQuery__AlterTableCmd* command) {
  const bool has =
      command != nullptr && command->def != nullptr && command->def->node_case == PG_QUERY__NODE__NODE_COLUMN_DEF;
  return has ? command->def->column_def : nullptr;
}

PgQuery__Constraint* constraint_of(PgQuery__Node* node) {
  return node != nullptr && node->node_case == PG_QUERY__NODE__NODE_CONSTRAINT ? node->constraint : nullptr;
}

PgQuery__Constraint* default_in(const PgQuery__ColumnDef& column) {
  for (std::size_t i = 0; i < column.n_constraints; ++i) {
    PgQuery__Constraint* constraint = constraint_of(column.constraints[i]);
    if (constraint != nullptr && constraint->contype == PG_QUERY__CONSTR_TYPE__CONSTR_DEFAULT) return constraint;
  }
  return nullptr;
}

bool is_attribute(const PgQuery__Constraint* constraint) {
  return constraint != nullptr && constraint->contype >= PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRABLE;
}

// Whether the n-th item of the column is a NOT ENFORCED constraint or one of its attributes, which follow it as items
// of their own. Such a constraint checks no row, so it stays with its column.
bool is_unenforced(const PgQuery__ColumnDef& column, std::size_t n) {
  while (n > 0 && is_attribute(constraint_of(column.constraints[n]))) --n;
  for (++n; n < column.n_constraints && is_attribute(constraint_of(column.constraints[n])); ++n) {
    if (constraint_of(column.constraints[n])->contype == PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_NOT_ENFORCED) return true;
  }
  return false;
}

void name_unless_named(Tree& tree, PgQuery__Constraint& constraint, std::string_view name) {
  if (*constraint.conname == '\0') constraint.conname = tree.keep(name);
}

constexpr std::string_view kSelect = "SELECT ";

// The target of "SELECT expression".
PgQuery__ResTarget* target_of(const Tree& tree) {
  PgQuery__Node* node = tree.statement();
  if (node->node_case != PG_QUERY__NODE__NODE_SELECT_STMT) return nullptr;
  PgQuery__SelectStmt* select = node->select_stmt;
  const bool plain = select->n_target_list == 1 && select->n_from_clause == 0 && select->where_clause == nullptr &&
                     select->op == PG_QUERY__SET_OPERATION__SETOP_NONE && select->n_group_clause == 0 &&
                     select->n_sort_clause == 0 && select->limit_count == nullptr && select->into_clause == nullptr &&
                     select->with_clause == nullptr && select->having_clause == nullptr &&
                     select->n_locking_clause == 0 && select->n_distinct_clause == 0 &&
                     select->limit_offset == nullptr && select->n_window_clause == 0;
  if (!plain || select->target_list[0]->node_case != PG_QUERY__NODE__NODE_RES_TARGET) return nullptr;
  PgQuery__ResTarget* target = select->target_list[0]->res_target;
  const bool named = target->name != nullptr && *target->name != '\0';
  return named || target->val == nullptr ? nullptr : target;
}

// An expression's text, by putting it into a SELECT.
std::optional<std::string> expression_text(PgQuery__Node* expression) {
  auto select = Tree::read("SELECT 1");
  if (expression == nullptr || select == nullptr) return std::nullopt;
  target_of(*select)->val = expression;
  auto text = select->write();
  if (!text || !text->starts_with(kSelect)) return std::nullopt;
  return text->substr(kSelect.size());
}

// A table's name, with ONLY, by putting it into a SELECT.
std::optional<std::string> relation_text(PgQuery__RangeVar* relation) {
  constexpr std::string_view kSelectFrom = "SELECT FROM ";
  auto select = Tree::read(std::string(kSelectFrom) + "t");
  if (select == nullptr) return std::nullopt;
  select->statement()->select_stmt->from_clause[0]->range_var = relation;
  auto text = select->write();
  if (!text || !text->starts_with(kSelectFrom)) return std::nullopt;
  return text->substr(kSelectFrom.size());
}

std::optional<CheckClause> check_clause_of(const PgQuery__AlterTableStmt& alter, const PgQuery__Constraint& check) {
  if (alter.objtype != PG_QUERY__OBJECT_TYPE__OBJECT_TABLE) return std::nullopt;
  const auto table = relation_text(alter.relation);
  const auto condition = expression_text(check.raw_expr);
  if (!table || !condition) return std::nullopt;
  return CheckClause{(alter.missing_ok != 0 ? "IF EXISTS " : "") + *table,
                     "(" + *condition + ")" + (check.is_no_inherit != 0 ? " NO INHERIT" : "") +
                         (check.is_enforced != 0 ? "" : " NOT ENFORCED")};
}

std::optional<CheckClause> key_clause_of(std::string_view statement) {
  const auto parts = match_sql(statement, "ALTER TABLE {table} ADD CONSTRAINT {name} FOREIGN KEY {key} NOT VALID");
  if (!parts) return std::nullopt;
  return CheckClause{parts->at("table"), parts->at("key")};
}

// Of the constraints that can be a part of a column's definition, and be added without it; kNone for the others.
ConstraintKind separable_kind(const PgQuery__Constraint& constraint) {
  if (constraint.contype == PG_QUERY__CONSTR_TYPE__CONSTR_FOREIGN) return ConstraintKind::kForeignKey;
  if (constraint.contype == PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE) return ConstraintKind::kUnique;
  return constraint.contype == PG_QUERY__CONSTR_TYPE__CONSTR_CHECK ? ConstraintKind::kCheck : ConstraintKind::kNone;
}

// REQUIRES: the tree is an ALTER TABLE whose only subcommand adds that constraint.
std::optional<Apart> constraint_apart(Tree& tree, const PgQuery__Constraint& constraint) {
  auto text = tree.write();
  if (!text) return std::nullopt;
  Apart apart{std::move(*text), constraint.conname, separable_kind(constraint)};
  if (apart.kind == ConstraintKind::kCheck) apart.check = check_clause_of(*alter_table(tree), constraint);
  if (apart.kind == ConstraintKind::kForeignKey) apart.check = key_clause_of(apart.sql);
  return apart;
}

// In a column definition, DEFERRABLE and INITIALLY are separate nodes that follow their constraint, the n-th item.
void absorb_attributes(const PgQuery__ColumnDef& column, std::size_t n) {
  PgQuery__Constraint* constraint = constraint_of(column.constraints[n]);
  for (++n; n < column.n_constraints && is_attribute(constraint_of(column.constraints[n])); ++n) {
    const PgQuery__ConstrType attribute = constraint_of(column.constraints[n])->contype;
    if (attribute == PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRABLE) constraint->deferrable = 1;
    if (attribute == PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRED) constraint->deferrable = constraint->initdeferred = 1;
  }
}

}  // namespace

std::size_t command_count(std::string_view statement) {
  const auto tree = Tree::read(statement);
  const PgQuery__AlterTableStmt* alter = tree == nullptr ? nullptr : alter_table(*tree);
  return alter == nullptr ? 0 : alter->n_cmds;
}

TableClause table_clause_of(std::string_view statement) {
  const auto has = [&](std::size_t at, std::string_view word) {
    return has_keyword_at(Dialect::kPostgres, statement, at, {word});
  };
  if (!has(0, "ALTER") || !has(1, "TABLE")) return {};
  const bool if_exists = has(2, "IF") && has(3, "EXISTS");
  return {if_exists, has(if_exists ? 4 : 2, "ONLY")};
}

std::optional<std::string> only_command(std::string_view statement, std::size_t position) {
  auto tree = Tree::read(statement);
  if (tree == nullptr || keep_command(*tree, position) == nullptr) return std::nullopt;
  return tree->write();
}

std::optional<std::string> change_added_column(std::string_view statement, std::size_t position,
                                               const ColumnChange& change) {
  auto tree = Tree::read(statement);
  PgQuery__AlterTableCmd* command = tree == nullptr ? nullptr : keep_command(*tree, position);
  PgQuery__ColumnDef* column = column_of(command);
  if (column == nullptr) return std::nullopt;
  if (change.drop_if_not_exists) command->missing_ok = 0;
  std::unique_ptr<Tree> given;  // must outlive write()
  std::vector<PgQuery__Node*> kept;
  PgQuery__Node* any = nullptr;
  for (std::size_t i = 0; i < column->n_constraints; ++i) {
    const PgQuery__Constraint* constraint = constraint_of(column->constraints[i]);
    any = column->constraints[i];
    if (constraint == nullptr) continue;
    bool drop = false;
    switch (constraint->contype) {
      case PG_QUERY__CONSTR_TYPE__CONSTR_NOTNULL:
        drop = change.drop_not_null;
        break;
      case PG_QUERY__CONSTR_TYPE__CONSTR_DEFAULT:
        drop = change.drop_default || !change.set_default.empty();
        break;
      case PG_QUERY__CONSTR_TYPE__CONSTR_FOREIGN:
      case PG_QUERY__CONSTR_TYPE__CONSTR_CHECK:
      case PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE:
      case PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY:
      case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRABLE:
      case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_NOT_DEFERRABLE:
      case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_DEFERRED:
      case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_IMMEDIATE:
      case PG_QUERY__CONSTR_TYPE__CONSTR_ATTR_ENFORCED:
        drop = change.drop_constraints && !is_unenforced(*column, i);
        break;
      default:
        break;
    }
    if (!drop) kept.push_back(column->constraints[i]);
  }
  if (!change.set_default.empty()) {
    given = Tree::read(std::string(kSelect) + change.set_default);
    PgQuery__ResTarget* target = given == nullptr ? nullptr : target_of(*given);
    if (target == nullptr || any == nullptr) return std::nullopt;  // without NOT NULL there is nothing to bridge
    PgQuery__Constraint constraint = PG_QUERY__CONSTRAINT__INIT;
    constraint.contype = PG_QUERY__CONSTR_TYPE__CONSTR_DEFAULT;
    constraint.raw_expr = target->val;
    PgQuery__Node node = PG_QUERY__NODE__INIT;
    node.node_case = PG_QUERY__NODE__NODE_CONSTRAINT;
    node.constraint = tree->make(constraint);
    kept.insert(kept.begin(), tree->make(node));
  }
  column->n_constraints = kept.size();
  column->constraints = tree->list(std::move(kept));
  return tree->write();
}

std::optional<std::string> default_of(std::string_view statement, std::size_t position) {
  auto tree = Tree::read(statement);
  const PgQuery__AlterTableCmd* command = tree == nullptr ? nullptr : keep_command(*tree, position);
  if (command != nullptr && command->subtype == PG_QUERY__ALTER_TABLE_TYPE__AT_ColumnDefault) {
    return expression_text(command->def);
  }
  const PgQuery__ColumnDef* column = column_of(command);
  const PgQuery__Constraint* found = column == nullptr ? nullptr : default_in(*column);
  return found == nullptr ? std::nullopt : expression_text(found->raw_expr);
}

std::optional<ColumnType> type_of(std::string_view statement, std::size_t position) {
  auto tree = Tree::read(statement);
  const PgQuery__ColumnDef* column = tree == nullptr ? nullptr : column_of(keep_command(*tree, position));
  auto cast = Tree::read("SELECT NULL::int");
  if (column == nullptr || column->type_name == nullptr || cast == nullptr) return std::nullopt;
  PgQuery__ResTarget* target = target_of(*cast);
  if (target->val->node_case != PG_QUERY__NODE__NODE_TYPE_CAST) return std::nullopt;
  target->val->type_cast->type_name = column->type_name;
  auto text = cast->write();
  constexpr std::string_view kBefore = "SELECT NULL::";
  if (!text || !text->starts_with(kBefore)) return std::nullopt;
  ColumnType type{text->substr(kBefore.size()), {}};
  for (std::size_t i = 0; column->coll_clause != nullptr && i < column->coll_clause->n_collname; ++i) {
    type.collation += (i == 0 ? " COLLATE " : ".") + sql_name(column->coll_clause->collname[i]->string->sval);
  }
  return type;
}

std::optional<std::string> using_of(std::string_view statement, const Action& action) {
  const std::size_t begin = offset_of(Dialect::kPostgres, statement, action);
  const std::string_view clause = statement.substr(begin, clause_end(Dialect::kPostgres, statement, begin) - begin);
  const std::size_t keyword = find_keyword(Dialect::kPostgres, clause, "USING");
  if (keyword == std::string_view::npos) return std::nullopt;
  return std::string(from_first_token(Dialect::kPostgres, clause.substr(keyword + std::strlen("USING"))));
}

std::vector<Apart> column_constraints_apart(std::string_view statement, std::size_t position,
                                            const std::vector<std::string>& names) {
  std::vector<Apart> apart;
  for (std::size_t i = 0;; ++i) {
    auto tree = Tree::read(statement);  // reparsed each time, since the command is changed in place
    PgQuery__AlterTableCmd* command = tree == nullptr ? nullptr : keep_command(*tree, position);
    const PgQuery__ColumnDef* column = column_of(command);
    if (column == nullptr || i >= column->n_constraints || apart.size() == names.size()) return apart;
    PgQuery__Constraint* constraint = constraint_of(column->constraints[i]);
    if (constraint == nullptr || is_unenforced(*column, i)) continue;
    const ConstraintKind kind = separable_kind(*constraint);
    if (kind == ConstraintKind::kNone) continue;
    const bool unique = kind == ConstraintKind::kUnique;
    absorb_attributes(*column, i);
    if (kind != ConstraintKind::kCheck) {
      PgQuery__String string = PG_QUERY__STRING__INIT;
      string.sval = column->colname;
      PgQuery__Node node = PG_QUERY__NODE__INIT;
      node.node_case = PG_QUERY__NODE__NODE_STRING;
      node.string = tree->make(string);
      (unique ? constraint->n_keys : constraint->n_fk_attrs) = 1;
      (unique ? constraint->keys : constraint->fk_attrs) = tree->list({tree->make(node)});
    }
    name_unless_named(*tree, *constraint, names[apart.size()]);
    constraint->skip_validation = unique ? 0 : 1;
    constraint->initially_valid = 0;
    command->subtype = PG_QUERY__ALTER_TABLE_TYPE__AT_AddConstraint;
    command->missing_ok = 0;  // ADD CONSTRAINT has no IF NOT EXISTS
    command->def = column->constraints[i];
    if (auto one = constraint_apart(*tree, *constraint)) apart.push_back(std::move(*one));
  }
}

std::optional<Apart> not_valid(std::string_view statement, std::size_t position, const std::string& name) {
  auto tree = Tree::read(statement);
  const PgQuery__AlterTableCmd* command = tree == nullptr ? nullptr : keep_command(*tree, position);
  PgQuery__Constraint* constraint = command == nullptr ? nullptr : constraint_of(command->def);
  if (constraint == nullptr) return std::nullopt;
  name_unless_named(*tree, *constraint, name);
  constraint->skip_validation = 1;
  constraint->initially_valid = 0;
  return constraint_apart(*tree, *constraint);
}

std::optional<UniqueApart> unique_apart(std::string_view statement, std::size_t position, const std::string& table,
                                        const std::string& name, const std::string& index_name) {
  auto tree = Tree::read(statement);
  const PgQuery__AlterTableCmd* command = tree == nullptr ? nullptr : keep_command(*tree, position);
  PgQuery__Constraint* constraint = command == nullptr ? nullptr : constraint_of(command->def);
  const bool plain = constraint != nullptr &&
                     (constraint->contype == PG_QUERY__CONSTR_TYPE__CONSTR_UNIQUE ||
                      constraint->contype == PG_QUERY__CONSTR_TYPE__CONSTR_PRIMARY) &&
                     constraint->n_options == 0 && constraint->n_keys > 0 && constraint->without_overlaps == 0;
  if (!plain) return std::nullopt;
  const Analysis analysis = analyze_statement(Dialect::kPostgres, statement);
  const auto& key = analysis.actions[position].get<op::Constraint>();
  name_unless_named(*tree, *constraint, name);
  UniqueApart apart;
  apart.name = index_name.empty() ? constraint->conname : index_name;
  apart.index =
      "CREATE UNIQUE INDEX CONCURRENTLY " + sql_name(apart.name) + " ON " + table + " (" + sql_names(key.columns) + ")";
  if (!key.included.empty()) apart.index += " INCLUDE (" + sql_names(key.included) + ")";
  if (constraint->nulls_not_distinct != 0) apart.index += " NULLS NOT DISTINCT";
  if (*constraint->indexspace != '\0') apart.index += " TABLESPACE " + sql_name(constraint->indexspace);
  constraint->n_keys = constraint->n_including = 0;
  constraint->nulls_not_distinct = 0;
  constraint->indexspace = tree->keep("");
  constraint->indexname = tree->keep(apart.name);
  auto text = tree->write();
  if (!text) return std::nullopt;
  apart.constraint = std::move(*text);
  return apart;
}

std::optional<Apart> concurrently(std::string_view statement, std::size_t position,
                                  const std::function<bool(const std::string&)>& is_taken) {
  auto tree = Tree::read(statement);
  if (tree == nullptr) return std::nullopt;
  PgQuery__Node* node = tree->statement();
  if (node->node_case == PG_QUERY__NODE__NODE_INDEX_STMT) {
    const Action index = analyze_statement(Dialect::kPostgres, statement).actions.front();
    const bool is_named = !index.object.name.empty();
    std::string named = is_named ? index.object.name : servers_index_name(index, is_taken);
    // Edit the text instead of deparsing: a deparsed index expression does not always parse.
    std::string text(statement);
    text.insert(find_keyword(Dialect::kPostgres, text, "INDEX") + std::strlen("INDEX"),
                " CONCURRENTLY" + (is_named ? "" : " " + sql_name(named)));
    const Action written = analyze_statement(Dialect::kPostgres, text).actions.front();
    if (!written.concurrently || written.object.name != named) return std::nullopt;
    return Apart{std::move(text), std::move(named)};
  }
  if (node->node_case != PG_QUERY__NODE__NODE_DROP_STMT || position >= node->drop_stmt->n_objects) return std::nullopt;
  PgQuery__DropStmt* drop = node->drop_stmt;
  if (drop->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE) return std::nullopt;  // CONCURRENTLY takes no CASCADE
  drop->objects[0] = drop->objects[position];
  drop->n_objects = 1;
  drop->concurrent = 1;
  auto text = tree->write();
  if (!text) return std::nullopt;
  return Apart{std::move(*text), {}};
}

bool is_expression(std::string_view text) {
  const auto tree = Tree::read(std::string(kSelect) + std::string(text));
  return tree != nullptr && target_of(*tree) != nullptr;
}

std::string made_name(const std::vector<std::string_view>& words) {
  std::string name;
  for (const std::string_view word : words) append_item(name, "_", word);
  if (name.size() <= kServersNameMax) return name;
  // Truncate before the suffix, which identifies the purpose. A hash keeps truncated names distinct.
  const std::string end = "_" + sha256_hex(name).substr(0, 8) + "_" + std::string(words.back());
  return std::string(whole_characters(name, kServersNameMax - end.size())) + end;
}

}  // namespace syzygy::migration
