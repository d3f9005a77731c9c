#include "migration/plan/footprint.h"

#include <algorithm>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "base/text.h"
#include "migration/effects/operation_traits.h"
#include "migration/sql/builtins.h"
#include "migration/sql/generated/column_guard_text.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/graph/code.h"
#include "migration/sql/visit.h"

namespace syzygy::migration {
namespace {

// The aspect of a relation that a mark refers to: the first letter of Mark::what.
enum Aspect : char {
  kItself = 'i',  // its existence under that name
  kShape = 's',   // its set of columns; changes commute
  kColumn = 'c',  // one column
  kStrict = 'n',  // a column's nullability and default
  kPart = 'p',    // a constraint or an index, by name
  kKeys = 'k',    // what foreign keys can refer to
  kRows = 'r',
  kLaxer = 'l',  // a restriction is removed
  kTwice = 'u',  // a unique index is removed
  kTriggers = 't',
  kRights = 'g',
  kReaders = 'v',  // no view depends on it any more
  kOther = 'o',    // a type or routine
  // Only file_footprint_of() uses the following. There, kKeys without a detail and kRows mean "any of them".
  kSomeKey = 'K',       // a key is added; changes commute
  kValues = 'V',        // what an UPDATE stores in one column
  kSomeValues = 'W',    // ... in some column; changes commute
  kNullable = 'N',      // one column's NOT NULL is removed
  kSomeNullable = 'O',  // ... some column's; changes commute
  kPartOfShape = 'S',   // one column is added, dropped, renamed or given another type
};
constexpr std::string_view kPrimaryKey = "\nprimary";  // the detail of kKeys for REFERENCES without columns
constexpr std::string_view kAnyIndex = "x";            // a DROP does not name the dependent indexes and views
constexpr std::string_view kAnyView = "y";
constexpr std::string_view kFirstRights = "z";  // default privileges
constexpr std::string_view kFreeNames = "w";    // routine and type names that an extension may claim
constexpr std::size_t kColumnMarksMax = 4'096;  // per statement; beyond it, whole relations are needed

bool is_routine_or_type(ObjectKind kind) {
  return kind == ObjectKind::kType || kind == ObjectKind::kDomain || kind == ObjectKind::kFunction;
}

bool commutes(const Footprint::Mark& change) {
  const char aspect = change.what.front();
  return aspect == kShape || aspect == kSomeKey || aspect == kSomeValues || aspect == kSomeNullable ||
         change.what == kFreeNames;
}

// The detail of kKeys. A foreign key may list the columns in any order.
std::string key_detail(std::vector<std::string> columns) {
  std::ranges::sort(columns);
  std::string detail;
  for (const std::string& column : columns) (detail += column) += '\n';
  return detail;
}

bool is_view(ObjectKind kind) { return kind == ObjectKind::kView || kind == ObjectKind::kMaterializedView; }

bool changes_object(const Action& action) {
  return !action.is<op::Write, op::Truncate, op::Select, op::Session, op::Maintenance, op::Reindex>();
}

// Why the action's footprint cannot be derived from names; empty if it can.
std::string why_opaque(const Action& action) {
  if (action.is<op::Unknown>()) return describe_detail(action);
  if (action.is<op::Opaque>()) {
    const bool of_table = !action.on.name.empty() || action.object.kind == ObjectKind::kTable;
    return of_table ? "" : describe_detail(action);
  }
  switch (action.object.kind) {
    case ObjectKind::kExtension:
    case ObjectKind::kSchema:
    case ObjectKind::kRole:
    case ObjectKind::kOther:
      if (!changes_object(action)) return "";
      return "affects " + describe(action.object) + ", whose dependents cannot be determined";
    default:
      return "";
  }
}

// Whether the action creates or drops a trigger or function that split adds temporarily, or drops such a constraint.
bool is_on_split_helper(const Action& action) {
  if (action.is<op::DropConstraint>()) return is_split_helper(action.part);
  return (action.object.kind == ObjectKind::kTrigger || action.object.kind == ObjectKind::kFunction) &&
         !action.is<op::Opaque>() && is_split_helper(action.object.name);
}

class Tracks {
 public:
  // `detail` is nullopt for footprint_of(), which released plan hashes depend on. `whole` is null wherever they do.
  explicit Tracks(const Schema& before, std::optional<FootprintDetail> detail = std::nullopt,
                  const Surroundings* whole = nullptr)
      : before_(before), detail_(detail), exact_(detail > FootprintDetail::kTables), whole_(whole) {}

  Footprint footprint;

  // `text` is the statement for PostgreSQL, and empty otherwise.
  void follow(const Analysis& analysis, std::string_view text) {
    // A query, or code: every relation that it names.
    const bool reads = !std::ranges::all_of(analysis.actions, is_structural);
    named_.reset();
    is_of_split_ = false;
    if (reads && !text.empty() && !analysis.actions.front().is<op::Insert>()) named_ = columns_named_by(text);
    if (named_ && named_->size() * analysis.names.size() > kColumnMarksMax) named_.reset();
    reads_only_named_ = exact_ && named_ && hides_no_columns(analysis);
    find_keyed_rows(analysis, text);
    if (whole_ == nullptr && !analysis.rare_builtins.empty())
      note_opaque(Action(op::Call{}, {ObjectKind::kFunction, "", analysis.rare_builtins.front()}));
    for (const Action& action : analysis.actions) follow(action);
    for (const Action& action : analysis.actions) {
      if (action.is<op::ReadInBody>()) need_rows(action.object);  // now, not when a routine is called
    }
    for (const ObjectName& name : analysis.names) {
      if (is_routine_or_type(name.kind)) {
        need(kOther, name);
      } else if (reads) {
        need_all(name);
      }
    }
  }

  // A statement that split wrote. `block` is its text if it is a DO block, and otherwise empty.
  void follow_split(const Analysis& analysis, std::string_view block) {
    is_of_split_ = true;
    keyed_.clear();
    named_ = exact_ ? columns_in_block(block) : std::nullopt;
    if (named_ && named_->size() * analysis.names.size() > kColumnMarksMax) named_.reset();
    reads_only_named_ = named_.has_value();
    for (const Action& action : analysis.actions) follow_split(action);
    for (const ObjectName& name : analysis.names) {
      const auto acts_on_it = [&](const Action& action) {
        return action.object == name || action.on == name || action.other == name;
      };
      if (is_routine_or_type(name.kind)) {
        need(kOther, name);
      } else if (!is_of_catalogue(name) && std::ranges::none_of(analysis.actions, acts_on_it)) {
        need_all(name);
      }
    }
    if (block.empty()) return;
    const CatalogLookups lookups = lookups_of(block);
    const bool guards_definition = block.contains(kDiffersFromMigrations);
    for (const ObjectName& relation : lookups.relations) {
      need(kItself, relation);
      for (const std::string& column : lookups.columns) {
        need_column(relation, column);
        if (guards_definition) need(kStrict, relation, column);
      }
    }
  }

  void need_all(const ObjectName& name) {
    for (const Aspect aspect : {kItself, kTriggers, kLaxer}) need(aspect, name);
    need_read(kNullable, kSomeNullable, name);
    need_rows(name);
    need_named(name);
  }
  void need(Aspect aspect, const ObjectName& of, std::string_view detail = {}) {
    mark(footprint.needs, aspect, of, detail);
  }
  void change(Aspect aspect, const ObjectName& of, std::string_view detail = {}) {
    mark(footprint.changes, aspect, of, detail);
  }

 private:
  // Whether the action lists everything that it inspects, so that other names in the statement are only references.
  static bool is_structural(const Action& action) {
    if (action.is<op::CreateTable>()) return !parts_of(action).empty();
    return action.is<op::CreateIndex, op::ColumnType, op::DropColumn, op::SetNotNull, op::DropNotNull, op::SetDefault,
                     op::DropDefault, op::AddConstraint, op::DropConstraint, op::ValidateConstraint, op::Drop,
                     op::Rename, op::Permit, op::Restrict, op::CommentOnColumn, op::ReadInBody>();
  }

  void mark(std::vector<Footprint::Mark>& marks, Aspect aspect, const ObjectName& of, std::string_view detail) {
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

  void find_keyed_rows(const Analysis& analysis, std::string_view text) {
    keyed_.clear();
    if (whole_ == nullptr || whole_->may_tie_rows || detail_.value_or(FootprintDetail::kRows) != FootprintDetail::kRows)
      return;
    for (const ObjectName& name : analysis.names) {
      if (name.kind != ObjectKind::kTable || whole_->reshaped.contains(name.name)) continue;
      if (auto rows = keyed_rows_of(before_, name, text, analysis))
        keyed_[key_of(name)] = std::make_shared<const KeyedRows>(std::move(*rows));
    }
  }

  static void mark_any(std::vector<Footprint::Mark>& marks, std::string_view what) {
    marks.push_back({std::string(what), "", {}});
  }

  // Any of its words may be a column. Nullopt if it may read all of them.
  static std::optional<std::vector<std::string>> columns_in_block(std::string_view block) {
    if (block.empty()) return std::nullopt;
    const SqlReferences references = references_of(Dialect::kPostgres, graph::strings_in(Dialect::kPostgres, block));
    if (references.whole_rows) return std::nullopt;
    return std::vector<std::string>(references.words.begin(), references.words.end());
  }

  // Nullptr unless the migrations show that each of its columns holds only what statements store there.
  [[nodiscard]] const KnownTable* plain_table(const ObjectName& name) const {
    const KnownTable* table = before_.table(name);
    if (table == nullptr || table->partitioned || !table->parent.name.empty() || !table->children.empty())
      return nullptr;
    const auto is_generated = [](const auto& column) { return column.second.generated; };
    return table->row_security || std::ranges::any_of(table->columns, is_generated) ? nullptr : table;
  }

  // A view, a routine or a trigger may use columns that the statement does not name. `t.f` may call the function f.
  [[nodiscard]] bool hides_no_columns(const Analysis& analysis) const {
    const auto is_own = [](const KnownTrigger* trigger) { return is_split_helper(trigger->name); };
    const auto fires_code = [&](const Action& action) {
      return action.is<op::Write>() && !(detail_ >= FootprintDetail::kColumns &&
                                         std::ranges::all_of(before_.triggers().of(action.object), is_own));
    };
    const auto is_function = [&](const std::string& word) { return before_.exists({ObjectKind::kFunction, "", word}); };
    if (std::ranges::any_of(analysis.actions, fires_code) || std::ranges::any_of(*named_, is_function)) return false;
    return std::ranges::all_of(analysis.names, [&](const ObjectName& name) {
      if (name.kind == ObjectKind::kFunction) return volatility_of(name.name).has_value() && !before_.exists(name);
      return is_routine_or_type(name.kind) || is_of_catalogue(name) || plain_table(name) != nullptr;
    });
  }

  // Which rows exist, and the values that the current statement reads.
  void need_rows(const ObjectName& table) {
    need(kRows, table);
    need_read(kValues, kSomeValues, table);
  }

  // An aspect of each column that the current statement uses, or `of_some` if those are not known.
  void need_read(Aspect of_one, Aspect of_some, const ObjectName& table) {
    if (!exact_) return;
    if (!reads_only_named_) return need(of_some, table);
    for (const std::string& column : *named_) need(of_one, table, column);
  }

  // Whether no trigger, constraint or foreign key ties the updated columns to others.
  [[nodiscard]] bool changes_only_assigned(const ObjectName& table, const op::Update& update) const {
    if (update.assigned.empty()) return false;  // an UPDATE inside WITH does not list its columns
    const auto is_constrained = [&](const std::string& column) { return before_.is_constrained(table, column); };
    return reads_only_named_ && plain_table(table) != nullptr && std::ranges::none_of(update.assigned, is_constrained);
  }

  void write_rows(const Action& action) {
    const ObjectName& table = action.object;
    need_all(table);
    if (action.is<op::Insert>()) need_for_rows(table);
    const auto* const update = action.as<op::Update>();
    if (update == nullptr || !changes_only_assigned(table, *update)) return change(kRows, table);
    change(kSomeValues, table);
    for (const std::string& column : update->assigned) change(kValues, table, column);
  }

  void need_columns(const ObjectName& table, const std::vector<std::string>& columns) {
    if (columns.empty()) need(kShape, table);
    for (const std::string& column : columns) {
      if (column.empty()) {
        need(kShape, table);
      } else {
        need_column(table, column);
      }
    }
  }

  // A partition's column is also its parent's.
  void need_column(const ObjectName& table, const std::string& column) {
    need(kColumn, table, column);
    if (const KnownTable* known = before_.table(table)) need(kColumn, known->parent, column);
  }

  // An expression that uses the column may contain a literal of its type.
  void need_values(const ObjectName& table, const std::string& column) {
    need_column(table, column);
    if (const KnownColumn* known = before_.column(table, column)) need(kOther, type_named(known->type));
  }

  // The columns that the current statement reads.
  void need_named(const ObjectName& table) {
    if (!named_) return need(kShape, table);
    for (const std::string& column : *named_) {
      if (is_of_split_) {
        need(kPartOfShape, table, column);
      } else {
        need_values(table, column);
      }
    }
  }

  // New rows depend on the table's types and keys, and on the rows that they reference.
  void need_for_rows(const ObjectName& table) {
    need(kKeys, table);
    if (exact_) need(kSomeKey, table);
    need(kTwice, table);
    const KnownTable* known = before_.table(table);
    if (known == nullptr || !seen_.insert('r' + key_of(table)).second) return;
    for (const auto& [name, column] : known->columns) need(kOther, type_named(column.type));
    const auto keyed = std::exchange(keyed_, {});  // a foreign key reads other rows than the statement names
    for (const auto& [name, constraint] : known->constraints) need(kRows, constraint.other);
    keyed_ = keyed;
  }

  // The columns of INCLUDE, of a column privilege, or of a new column's CHECK.
  void need_parts(const ObjectName& table, const Action& action) {
    for (const Action& part : parts_of(action)) need_columns(table, part.get<op::Constraint>().columns);
    if (const auto* const key = action.as<op::Constraint>(); key != nullptr && !key->included.empty())
      need_columns(table, key->included);
    if (const auto* const rights = action.as<op::Rights>()) {
      for (const op::ColumnPrivilege& privilege : rights->on_columns) need_columns(table, privilege.columns);
    }
  }

  void follow_split(const Action& action) {
    const auto* const update = action.as<op::Update>();
    const ObjectName& object = action.object;
    if (is_on_split_helper(action)) {
      if (object.kind == ObjectKind::kFunction) return change(kOther, object);
      const bool is_trigger = object.kind == ObjectKind::kTrigger;
      need(kItself, is_trigger ? action.on : object);
      return change(kPart, is_trigger ? action.on : object, is_trigger ? object.name : action.part);
    }
    const auto* const code = action.as<op::HiddenCode>();
    const auto* const call = action.as<op::Call>();
    const bool is_known_code = (code != nullptr && code->reason == op::HiddenCode::Reason::kDynamicSql) ||
                               (call != nullptr && !call->is_procedure) || action.is<op::ToggleTriggers>();
    if (is_known_code || action.is<op::Session, op::Maintenance, op::Adjust>()) {
      return need(is_routine_or_type(object.kind) ? kOther : kItself, object);
    }
    if (update == nullptr) return follow(action);
    need(kItself, object);
    need(kTriggers, object);
    for (const std::string& column : update->assigned) change(kColumn, object, column);
    for (const std::string& column : update->inputs) {
      if (!column.empty()) need_values(object, column);
    }
  }

  // `foreign_key` is a constraint, or a new column with its constraints.
  void refer(const Action& foreign_key) {
    const ObjectName& table = foreign_key.other;
    need(kItself, table);
    need(kKeys, table);
    if (!exact_) return;
    if (const auto* const key = foreign_key.as<op::AddConstraint>())
      need(kKeys, table, key->referenced.empty() ? std::string(kPrimaryKey) : key_detail(key->referenced));
    for (const Action& part : parts_of(foreign_key)) refer(part);
  }

  // `columns` is empty if they are not known. A key that replaces another affects the foreign keys of that one too.
  void add_key(const ObjectName& table, ConstraintKind kind, const std::vector<std::string>& columns) {
    if (!exact_ || columns.empty() || lost_key_.contains(key_of(table))) return change(kKeys, table);
    change(kSomeKey, table);
    change(kKeys, table, key_detail(columns));
    if (kind == ConstraintKind::kPrimaryKey) change(kKeys, table, kPrimaryKey);
  }

  void note_opaque(const Action& action) {
    std::string why = why_opaque(action);
    if (why.empty()) return;
    const bool provides = creates_new(action) && action.object.kind != ObjectKind::kOther;
    if (footprint.opaque.empty() || (footprint.only_provides && !provides)) footprint.opaque = std::move(why);
    footprint.only_provides = footprint.only_provides && provides;
    if (action.object.kind == ObjectKind::kExtension) mark_any(footprint.needs, kFreeNames);
  }

  // Defining a routine calls nothing.
  void follow_body(const Action& part) {
    if (part.is<op::Call>() && whole_ != nullptr && !whole_->runs_queries) return need(kOther, part.object);
    follow(part);
  }

  void follow(const Action& action) {
    if (action.temporary) return;
    const ObjectName& object = action.object;
    note_opaque(action);
    if (action.is<op::ReadInBody>()) {
      need(kItself, object);
      for (const std::string& word : action.get<op::ReadInBody>().words) need(kColumn, object, word);
      return;
    }
    if (action.is<op::DefaultPrivileges>()) return mark_any(footprint.changes, kFirstRights);
    if (const auto* const comment = action.as<op::CommentOnColumn>()) {
      need(kItself, action.other);
      need_column(action.other, comment->column);
      return change(kPart, action.other, "\n" + comment->column);
    }
    if ((action.is<op::Create>()) && action.on.name.empty()) {
      mark_any(footprint.needs, kFirstRights);
    }
    if (is_routine_or_type(object.kind)) {
      need(kOther, object);
      if (object.kind != ObjectKind::kFunction) need(kItself, object);  // a table also defines a row type
      if (takes_away(action)) mark_any(footprint.changes, kFreeNames);
      if (changes_object(action)) change(kOther, object);
      if (action.is<op::RenameObject>()) {
        change(kOther, name_after(action));
      }
      for (const Action& part : parts_of(action)) follow_body(part);
      return;
    }
    if (!action.on.name.empty() && object.kind != ObjectKind::kIndex) {  // a trigger, policy, rule or privilege
      need(is_routine_or_type(action.on.kind) ? kOther : kItself, action.on);
      if (action.is<op::Permit, op::Restrict>()) {
        change(kRights, action.on);
        need_parts(action.on, action);
      } else {
        need_named(action.on);
        change(kTriggers, action.on);
      }
      return;
    }
    follow_relation(action);
  }

  void follow_relation(const Action& action) {
    const ObjectName& object = action.object;
    need(kItself, object);
    match(
        action, [&](const op::Create&) { create(action); }, [&](const op::Drop&) { drop(action); },
        [&](const op::Rename&) { rename(action); }, [&](const op::AddColumn&) { add_column(action); },
        [&](const op::DropColumn&) {
          change_column(object, action.part);
          free_constraints(object, action.part);
          take(object);
          if (action.cascade) change(kItself, object);
        },
        [&](const op::AlterColumnType&) {
          change_column(object, action.part);
          need(kStrict, object, action.part);
          need(kLaxer, object);
          need(kReaders, object);
          mark_any(footprint.needs, kAnyView);
        },
        [&](const InFamily<op::SetNotNull, op::DropNotNull, op::SetDefault, op::DropDefault> auto&) {
          alter_column(action);
        },
        [&](const op::AddConstraint& added) { add_constraint(action, added); },
        [&](const op::DropConstraint&) {
          change(kPart, object, action.part);
          change(kLaxer, object);
          lost_key_.insert(key_of(object));
          if (action.cascade) change(kItself, object);
        },
        [&](const op::ValidateConstraint&) { need(kPart, object, action.part); },
        [&](const op::Write&) { write_rows(action); },
        [&](const InFamily<op::Permit, op::Restrict> auto&) { change(kRights, object); },
        [&](const InFamily<op::Select, op::Session, op::Maintenance, op::Reindex> auto&) { need_all(object); },
        [&](const op::Adjust&) {
          need_all(object);
          change(kRights, object);
        },
        [&](const InFamily<op::SetSchema, op::AddEnumValue, op::Attach, op::Detach, op::Truncate, op::Begin, op::Commit,
                           op::Rollback, op::Savepoint, op::Opaque, op::Unknown> auto&) { change_as_a_whole(action); });
  }

  void change_as_a_whole(const Action& action) {
    need_all(action.object);
    change(kItself, action.object);
    change(kItself, name_after(action));
    change(kItself, action.other);
  }

  void rename(const Action& action) {
    const ObjectName& object = action.object;
    if (action.is<op::RenameObject>()) {
      change(kItself, object);
      change(kItself, name_after(action));
    } else if (action.is<op::RenameConstraint>()) {
      change(kPart, object, action.part);
      change(kPart, object, new_name_of(action));
    } else {
      change_column(object, action.part);
      change_column(object, new_name_of(action));
      if (before_.is_indexed(object, action.part)) change(kKeys, object);
    }
  }

  void add_column(const Action& action) {
    const ObjectName& table = action.object;
    change_column(table, action.part);
    need_parts(table, action);
    for (const Action& part : parts_of(action))
      change(kPart, table, part.part.empty() ? servers_name(part) : part.part);
    if (action.get<op::AddColumn>().generated) need(kShape, table);
    note_keys(action);
  }

  void alter_column(const Action& action) {
    need_column(action.object, action.part);
    if (action.is<op::SetDefault>()) need_values(action.object, action.part);
    change(kStrict, action.object, action.part);
    if (!action.is<op::DropNotNull>()) return;
    if (!exact_) return change(kLaxer, action.object);
    need(kLaxer, action.object);  // a primary key must be dropped first
    change(kNullable, action.object, action.part);
    change(kSomeNullable, action.object);
  }

  void add_constraint(const Action& action, const op::AddConstraint& added) {
    const ObjectName& table = action.object;
    need_parts(table, action);
    need_columns(table, added.using_index.empty() ? added.columns : columns_of_key_index(action));
    change(kPart, table, action.part.empty() ? servers_name(action) : action.part);
    for (const std::string& column : added.columns) {
      change(kStrict, table, column);
      if (!added.check.empty()) need_values(table, column);
    }
    note_keys(action);
    change(kItself, {ObjectKind::kIndex, table.schema, added.using_index});
  }

  // Of a new column or constraint.
  void note_keys(const Action& action) {
    refer(action);
    const ConstraintKind kind = constraint_kind(action);
    if (kind != ConstraintKind::kUnique && kind != ConstraintKind::kPrimaryKey) return;
    const auto* const key = action.as<op::AddConstraint>();
    if (key == nullptr) return add_key(action.object, kind, {action.part});
    add_key(action.object, kind, key->using_index.empty() ? key->columns : columns_of_key_index(action));
  }

  void change_column(const ObjectName& table, const std::string& column) {
    change(kColumn, table, column);
    change(kStrict, table, column);
    change(kShape, table);
    if (exact_) change(kPartOfShape, table, column);
  }

  void free_constraints(const ObjectName& table, const std::string& column) {
    const KnownTable* known = before_.table(table);
    const auto* const names = known != nullptr ? look_up(known->on_column, column) : nullptr;
    if (names == nullptr) return;
    for (const std::string& name : *names) change(kPart, table, name);
  }

  // Its indexes are dropped with it, and a dependent view would prevent the drop.
  void take(const ObjectName& object) {
    mark_any(footprint.needs, kAnyIndex);
    mark_any(footprint.needs, kAnyView);
    need(kReaders, object);
  }

  [[nodiscard]] const KnownIndex* last_index(const ObjectName& name) const {
    const KnownIndex* index = before_.index(name);
    return index != nullptr ? index : before_.former_index(name);
  }

  void create(const Action& action) {
    change(kItself, action.object);
    if (const auto* const index = action.as<op::CreateIndex>()) {
      need(kItself, action.on);
      std::vector<std::string> columns = index->columns;
      if (!index->computed_from.empty()) std::erase(columns, "");  // the columns of its expressions are known
      columns.insert(columns.end(), index->computed_from.begin(), index->computed_from.end());
      need_columns(action.on, columns);
      for (const std::string& column : index->computed_from) need_values(action.on, column);
      need_parts(action.on, action);
      if (const KnownIndex* old = last_index(action.object)) {  // dropping its table or column frees the name
        need(kItself, old->table);
        need(kPart, old->table, action.object.name);  // or its constraint
        need_columns(old->table, old->columns);
        for (const std::string& column : old->computed_from) need(kColumn, old->table, column);
        for (const std::string& column : old->included) need(kColumn, old->table, column);
      }
      change(kPart, action.on, action.object.name);
      built_[action.object.name] = index->columns;
      if (constraint_kind(action) == ConstraintKind::kUnique)
        add_key(action.on, ConstraintKind::kUnique, index->columns);
      return;
    }
    need(kOther, action.object);       // a table also defines a row type
    if (!action.other.name.empty()) {  // LIKE, INHERITS, PARTITION OF
      need(kItself, action.other);
      need(kShape, action.other);
    }
    for (const Action& part : parts_of(action)) {
      if (!part.other.name.empty()) refer(part);
    }
  }

  void drop(const Action& action) {
    const ObjectName& object = action.object;
    change(kItself, object);
    if (object.kind == ObjectKind::kIndex) {
      const KnownIndex* index = last_index(object);
      if (index == nullptr) return mark_any(footprint.changes, kAnyIndex);
      need(kItself, index->table);
      need_columns(index->table, index->columns);
      change(kPart, index->table, object.name);
      if (!index->unique) return;
      change(kTwice, index->table);
      lost_key_.insert(key_of(index->table));
    } else if (is_view(object.kind)) {
      const std::vector<ObjectName>* reads = before_.read_by(object);
      if (reads == nullptr) mark_any(footprint.changes, kAnyView);
      for (const ObjectName& one : reads != nullptr ? *reads : std::vector<ObjectName>()) change(kReaders, one);
      if (!action.cascade) take(object);
    } else if (object.kind == ObjectKind::kTable) {
      mark_any(footprint.needs, kAnyIndex);
      if (!action.cascade) take(object);
    }
  }

  // Empty if they are not known, which stands for all columns.
  [[nodiscard]] std::vector<std::string> columns_of_key_index(const Action& key) const {
    if (!detail_) return {};
    const auto* const built = look_up(built_, key.get<op::AddConstraint>().using_index);
    if (exact_ && built != nullptr) return *built;
    const KnownIndex* index = before_.index_taken_by(key);
    return index != nullptr ? index->columns : std::vector<std::string>{};
  }

  const Schema& before_;
  std::optional<FootprintDetail> detail_;
  bool exact_;  // it tells keys and columns apart
  const Surroundings* whole_;
  std::map<std::string, std::shared_ptr<const KeyedRows>, std::less<>> keyed_;  // of the current statement, by key_of()
  std::unordered_set<std::string> seen_;
  std::unordered_set<std::string> lost_key_;       // the tables that may have lost a key so far, by key_of()
  std::optional<std::vector<std::string>> named_;  // columns_named_by() the current statement
  bool reads_only_named_ = false;
  bool is_of_split_ = false;                                            // the current statement
  std::map<std::string, std::vector<std::string>, std::less<>> built_;  // the columns of each new index, by its name
};

std::string why(const std::string& what, const ObjectName& shown) {
  if (what == kFirstRights) return "one sets the default privileges for objects that the other creates";
  if (what == kFreeNames) return "the extension may install a routine or type under a name that the other one frees";
  if (what == kAnyIndex) return "the later one also drops the indexes of what it drops";
  if (what == kAnyView || what.front() == kReaders) return "the later one may require the view to be dropped first";
  return "both use " + describe(shown);
}

}  // namespace

Surroundings::Surroundings(const std::vector<Analysis>& migration) {
  for (const Analysis& analysis : migration) {
    for (const Action& action : analysis.actions) {
      runs_queries = runs_queries || may_read_rows(action);
      may_tie_rows = may_tie_rows || runs_unknown_code(action) || action.is<op::CreateTrigger, op::CreateRule>();
      if (action.is<op::Write, op::Select>()) continue;
      reshaped.insert({action.object.name, action.on.name, action.other.name});
      for (const Action& part : parts_of(action)) reshaped.insert(part.other.name);
    }
  }
}

Footprint footprint_of(Dialect dialect, const std::vector<Statement>& statements, const std::vector<Analysis>& analyses,
                       const Schema& before) {
  Tracks tracks(before);
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    const bool has_text = dialect == Dialect::kPostgres && i < statements.size();
    tracks.follow(analyses[i], has_text ? statements[i].text : std::string_view());
    if (dialect != Dialect::kSqlite || i >= statements.size()) continue;
    // SQLite statements are read from tokens, not from a tree, so any word may be a table name.
    const bool alters = analyses[i].actions.front().is<op::AddColumn, op::DropColumn>();
    for (const std::string& name : names_in(dialect, statements[i].text)) {
      const ObjectName word{ObjectKind::kTable, "", name};
      if (alters) {
        tracks.need(kItself, word);
      } else {
        tracks.need_all(word);
      }
    }
  }
  return std::move(tracks.footprint);
}

Footprint piece_footprint_of(Dialect dialect, const Statement& statement, const Analysis& analysis,
                             const Schema& before, const Surroundings& whole) {
  if (dialect != Dialect::kPostgres) return footprint_of(dialect, {statement}, {analysis}, before);
  Tracks tracks(before, std::nullopt, &whole);
  tracks.follow(analysis, statement.text);
  return std::move(tracks.footprint);
}

Footprint file_footprint_of(Dialect dialect, const std::vector<Statement>& statements,
                            const std::vector<Analysis>& analyses, const Schema& before, FootprintDetail detail) {
  if (dialect != Dialect::kPostgres) return footprint_of(dialect, statements, analyses, before);
  const Surroundings whole(analyses);
  Tracks tracks(before, detail, detail == FootprintDetail::kTables ? nullptr : &whole);
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    const std::string& text = statements[i].text;
    if (is_split_block(text)) {
      tracks.follow_split(analyses[i], text);
    } else if (std::ranges::all_of(analyses[i].actions, is_on_split_helper)) {
      tracks.follow_split(analyses[i], {});
    } else {
      tracks.follow(analyses[i], text);
    }
  }
  return std::move(tracks.footprint);
}

bool hides_triggers(const std::vector<Statement>& statements, const std::vector<Analysis>& analyses) {
  for (std::size_t i = 0; i < std::min(statements.size(), analyses.size()); ++i) {
    const auto is_rule = [](const Action& action) { return action.is<op::CreateRule>(); };
    // Unlike runs_unknown_code(), this looks at where code is written, and not where it is called.
    const auto has_code = [](const Action& action) { return action.is<op::HiddenCode, op::CreateRoutine>(); };
    if (std::ranges::any_of(analyses[i].actions, is_rule)) return true;
    if (std::ranges::none_of(analyses[i].actions, has_code) || is_split_block(statements[i].text)) continue;
    const std::string text = to_lower(statements[i].text);
    for (const char* words : {"create trigger", "replace trigger", "constraint trigger"}) {
      if (text.contains(words)) return true;
    }
  }
  return false;
}

Footprint renames_in(const std::vector<Analysis>& analyses) {
  const Schema unknown;
  Tracks tracks(unknown);
  for (const Analysis& analysis : analyses) {
    for (const Action& action : analysis.actions) {
      if (action.is<op::RenameObject, op::SetSchema>()) {
        const Aspect aspect = is_routine_or_type(action.object.kind) ? kOther : kItself;
        for (const ObjectName& name : {action.object, name_after(action)}) tracks.change(aspect, name);
      } else if (action.is<op::RenameColumn, op::RenameConstraint>()) {
        const Aspect aspect = action.is<op::RenameColumn>() ? kColumn : kPart;
        for (const std::string& name : {action.part, std::string(new_name_of(action))})
          tracks.change(aspect, action.object, name);
      }
    }
  }
  return std::move(tracks.footprint);
}

void Footprints::add(Marked& to, const Footprint::Mark& mark, std::size_t number) const {
  auto& schemas = to[mark.what];
  for (std::vector<Entry>* entries : {&schemas[mark.schema], &schemas["*"]}) {
    if (entries->empty() || entries->back().rows) entries->push_back({count_, number, mark.shown, mark.rows});
  }
}

void Footprints::add(std::size_t number, const Footprint& footprint) {
  const Entry entry{count_, number, {}};
  if (!first_) first_ = entry;
  if (!footprint.opaque.empty() && !opaque_) opaque_.emplace(entry, footprint.opaque);
  for (const auto& mark : footprint.needs) add(needs_, mark, number);
  for (const auto& mark : footprint.changes) add(changes_, mark, number);
  ++count_;
}

void Footprints::look(const Marked& among, const Footprint::Mark& mark, std::optional<Entry>& best) {
  const auto found = among.find(mark.what);
  if (found == among.end()) return;
  const auto take = [&](const std::string& schema) {
    const auto entries = found->second.find(schema);
    if (entries == found->second.end()) return;
    const auto entry = std::ranges::find_if(entries->second, [&](const Entry& earlier) {
      return !earlier.rows || !mark.rows || !are_disjoint(*earlier.rows, *mark.rows);
    });
    if (entry != entries->second.end() && (!best || entry->order < best->order)) best = *entry;
  };
  if (mark.schema.empty()) return take("*");
  take(mark.schema);
  take("");
}

std::optional<Footprints::Tie> Footprints::find(const Footprint& footprint) const {
  std::optional<Entry> best;
  std::string reason;
  const auto consider = [&](const Marked& among, const Footprint::Mark& mark) {
    const std::size_t before = best ? best->order : count_;
    look(among, mark, best);
    if (best && best->order < before) {
      reason = why(mark.what, best->shown.name.empty() ? mark.shown : best->shown);
    }
  };
  for (const auto& mark : footprint.needs) consider(changes_, mark);
  for (const auto& mark : footprint.changes) {
    consider(needs_, mark);
    if (!commutes(mark)) consider(changes_, mark);
  }
  if (opaque_ && (!best || opaque_->first.order < best->order)) {
    best = opaque_->first;
    reason = "the earlier one " + opaque_->second;
  }
  if (!footprint.only_provides && first_ && (!best || first_->order < best->order)) {
    best = first_;
    reason = "the later one " + footprint.opaque;
  }
  return best ? std::optional(Tie{best->number, std::move(reason)}) : std::nullopt;
}

std::string why_in_order(const Footprint& earlier, const Footprint& later) {
  Footprints one;
  one.add(0, earlier);
  const auto tie = one.find(later);
  return tie ? tie->why : std::string();
}

}  // namespace syzygy::migration
