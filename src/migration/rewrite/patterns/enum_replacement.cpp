#include "migration/rewrite/patterns/enum_replacement.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/join.h"
#include "migration/effects/operation_traits.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/schema/replay.h"
#include "migration/sql/editing/edits.h"

namespace syzygy::migration {
namespace {

using Labels = std::vector<std::string>;

struct EnumColumn {
  ObjectName table;
  std::string name;
  bool is_array = false;
  std::optional<std::size_t> converted_by = {};  // the statement that gives it the new type
  std::string mapping = {};                      // its USING, if that does more than cast
  bool was_text = false;
  bool changes_default = false;
  std::string new_default = {};
};

struct EnumReplacement {
  ObjectName type;
  ObjectName retired;  // the old type's name when it is dropped
  ObjectName created;  // the new type's first name
  Labels old_values;
  Labels new_values;
  std::vector<EnumColumn> columns;
  std::set<std::size_t> statements;
  std::size_t first_change = 0;  // the first of those that does more than create the new type
};

Labels labels_where(const Labels& labels, const Labels& others, bool shared) {
  Labels found;
  std::ranges::copy_if(labels, std::back_inserter(found),
                       [&](const std::string& label) { return (std::ranges::count(others, label) > 0) == shared; });
  return found;
}

std::string as_literals(const Labels& labels) { return join_text(labels, ", ", as_sql_text); }

// Recognises the statements that replace one type.
class EnumReader {
 public:
  EnumReader(const Schema& before, const std::vector<Restated>& statements, const ObjectName& type)
      : before_(before), statements_(statements) {
    found_.type = found_.retired = found_.created = type;
  }

  std::optional<EnumReplacement> read(PatternReport& report) && {
    const Labels* values = before_.parts_of(found_.type);
    if (values == nullptr || values->empty()) return std::nullopt;
    found_.old_values = *values;
    found_.first_change = statements_.size();
    const auto decline = [&](const std::string& why) {
      if (creates_ == 0 || found_.columns.empty()) return std::nullopt;
      for (const std::size_t i : found_.statements) report.decline(statements_[i], why);
      return std::nullopt;
    };
    for (const Restated& one : statements_) note_names(one.analysis.actions.front());
    for (std::size_t i = 0; i < statements_.size(); ++i) {
      const Actions& actions = statements_[i].analysis.actions;
      if (is_complete() && actions.size() > 1) continue;  // it may set a default beside other changes
      const auto taken = std::ranges::count_if(actions, [&](const Action& action) { return take(action, i); });
      if (taken == 0) continue;
      if (taken != std::ssize(actions) || statements_[i].analysis.is_block)
        return decline(line_of(statements_[i]) + " also does something else");
      if (!actions.front().is<op::CreateEnum>()) found_.first_change = std::min(found_.first_change, i);
      found_.statements.insert(i);
    }
    if (!is_complete()) return decline("the migration must convert each column, then drop the old type");
    if (!is_undisturbed()) return decline("another statement uses the type or its tables before it is replaced");
    return std::move(found_);
  }

 private:
  [[nodiscard]] bool is_complete() const {
    const auto is_converted = [](const EnumColumn& column) { return column.converted_by.has_value(); };
    return drops_ == 1 && creates_ == 1 && !found_.new_values.empty() && !found_.columns.empty() &&
           std::ranges::all_of(found_.columns, is_converted);
  }

  void note_names(const Action& action) {
    if (!action.is<op::RenameObject>() || action.object.kind != ObjectKind::kType) return;
    if (same_object(action.object, found_.type)) found_.retired = name_after(action);
    if (same_object(name_after(action), found_.type)) found_.created = action.object;
  }

  [[nodiscard]] bool is_its_type(const ObjectName& name) const {
    return same_object(name, found_.type) || same_object(name, found_.retired) || same_object(name, found_.created);
  }

  bool take(const Action& action, std::size_t statement) {
    if (action.object.kind != ObjectKind::kType) return take_column(action, statement);
    if (const auto* const created = action.as<op::CreateEnum>();
        created != nullptr && same_object(action.object, found_.created)) {
      found_.new_values = created->values;
      return ++creates_ == 1;
    }
    if (action.is<op::Drop>() && !action.cascade && same_object(action.object, found_.retired)) return ++drops_ == 1;
    return action.is<op::RenameObject>() && is_its_type(action.object) && is_its_type(name_after(action));
  }

  bool take_column(const Action& action, std::size_t statement) {
    const KnownColumn* known = before_.column(action.object, action.part);
    if (!action.is<op::AlterColumnType, op::SetDefault, op::DropDefault>() || action.is<op::SetExpression>() ||
        known == nullptr || !same_object(type_named(known->type), found_.type)) {
      return false;
    }
    EnumColumn& column = column_for(action, *known);
    const std::string& text = statements_[statement].statement.text;
    const auto* const changed = action.as<op::AlterColumnType>();
    if (changed == nullptr) {
      column.changes_default = true;
      column.new_default = action.is<op::SetDefault>() ? default_of(text, action.position).value_or("") : "";
      return action.is<op::DropDefault>() || !column.new_default.empty();
    }
    if (column.converted_by) return false;
    if (changed->type == "text" && !changed->converts) return column.was_text = true;
    if (!same_object(type_named(changed->type), found_.created) || changed->type.ends_with("[]") != column.is_array)
      return false;
    if (changed->converts && (column.was_text || column.is_array)) return false;
    if (changed->converts) column.mapping = using_of(text, action).value_or("");
    column.converted_by = statement;
    return true;
  }

  EnumColumn& column_for(const Action& action, const KnownColumn& known) {
    const auto found = std::ranges::find_if(found_.columns, [&](const EnumColumn& column) {
      return column.name == action.part && same_object(column.table, action.object);
    });
    if (found != found_.columns.end()) return *found;
    found_.columns.push_back({action.object, action.part, known.type.ends_with("[]")});
    return found_.columns.back();
  }

  // Whether no other statement meets the type before it is replaced, or a table while it is.
  [[nodiscard]] bool is_undisturbed() const {
    for (std::size_t i = 0; i < *found_.statements.rbegin(); ++i) {
      if (found_.statements.contains(i)) continue;
      const Analysis& other = statements_[i].analysis;
      const bool within = i > found_.first_change;
      // A cleanup may cast to the old type, which keeps its name until the replacement is complete.
      const auto is_new_type = [&](const ObjectName& name) {
        return is_its_type(name) && !same_object(name, found_.type);
      };
      if (!within && std::ranges::all_of(other.actions, &Action::is<op::ChangeRows>) &&
          std::ranges::none_of(other.names, is_new_type))
        continue;
      const auto is_its = [&](const ObjectName& name) {
        const auto has_table = [&](const EnumColumn& column) { return same_object(column.table, name); };
        return is_its_type(name) || (within && std::ranges::any_of(found_.columns, has_table));
      };
      const auto disturbs = [&](const Action& action) {
        // The columns of another enum are independent.
        return is_its_type(action.object) || (within && (may_change_rows(action) || has_unknown_effects(action)));
      };
      const bool alters_columns = std::ranges::all_of(other.actions, [](const Action& action) {
        return action.is<op::AlterColumnType, op::SetDefault, op::DropDefault>();
      });
      const auto conflicts = [&](const ObjectName& name) { return alters_columns ? is_its_type(name) : is_its(name); };
      if (std::ranges::any_of(other.actions, disturbs) || std::ranges::any_of(other.names, conflicts)) return false;
    }
    return true;
  }

  const Schema& before_;
  const std::vector<Restated>& statements_;
  EnumReplacement found_;
  int drops_ = 0;
  int creates_ = 0;
};

std::optional<EnumReplacement> first_replacement(const Schema& before, const std::vector<Restated>& statements,
                                                 PatternReport& report) {
  for (const Restated& one : statements) {
    const Action& action = one.analysis.actions.front();
    if (one.piece || action.object.kind != ObjectKind::kType || !action.is<op::Drop, op::RenameObject>()) continue;
    if (auto found = EnumReader(before, statements, action.object).read(report)) return found;
  }
  return std::nullopt;
}

class EnumWriter {
 public:
  EnumWriter(const SplitDraft& draft, const std::vector<Restated>& statements, EnumReplacement replacement)
      : draft_(draft),
        statements_(statements),
        its_(std::move(replacement)),
        first_(statements[*its_.statements.begin()]),
        added_(labels_where(its_.new_values, its_.old_values, false)),
        removed_(labels_where(its_.old_values, its_.new_values, false)),
        temporary_(made_name({its_.type.name, "syzygy_new"})) {}

  Result<std::vector<Restated>> write() {
    const bool accepted = draft_.options.stage_for(first_.statement.place.line) == Stage::kPostDeploy;
    if (const std::string meanwhile = obstacle(); !meanwhile.empty() && !accepted) {
      return refusal_at(
          draft_.options.dialect, draft_.migration.up.path, first_.statement,
          {"SPLIT_STAGE_NEEDED",
           "replaces " + describe(its_.type) + ", whose columns keep the old type until after the deployment",
           "Does new code work " + meanwhile + "?",
           {stage_fix("if new code works " + meanwhile + ", replace the type once old code has stopped",
                      Stage::kPostDeploy),
            model_fix("if new code needs the final type, take two releases: first only add values, and ship code that "
                      "reads every value and writes only the final ones; then replace the type")}});
    }
    std::vector<Restated> result;
    std::size_t next = 0;
    for (; statements_[next].analysis.actions.front().is<op::Set>(); ++next) result.push_back(statements_[next]);
    prepare(result);
    for (; next < statements_.size(); ++next) {
      if (!its_.statements.contains(next)) result.push_back(statements_[next]);
      if (next == *its_.statements.rbegin()) complete(result);
    }
    return result;
  }

 private:
  [[nodiscard]] bool is_mapped() const {
    return std::ranges::any_of(its_.columns, [](const EnumColumn& column) { return !column.mapping.empty(); });
  }

  [[nodiscard]] std::optional<std::string> moved_value() const {
    const Labels before = labels_where(its_.old_values, its_.new_values, true);
    const Labels after = labels_where(its_.new_values, its_.old_values, true);
    const auto moved = std::ranges::mismatch(before, after).in1;
    return moved == before.end() ? std::nullopt : std::optional(*moved);
  }

  [[nodiscard]] bool needs_copy() const { return !removed_.empty() || is_mapped() || moved_value(); }

  // Whether the migration suggests that rows have a value that it removes.
  [[nodiscard]] bool expects_removed_values() const {
    const auto cleans = [&](const Action& action) {
      return action.is<op::ChangeRows>() && std::ranges::any_of(its_.columns, [&](const EnumColumn& column) {
               return same_object(column.table, action.object);
             });
    };
    const auto earlier = std::span(statements_).first(its_.first_change);
    return !added_.empty() || is_mapped() || std::ranges::any_of(earlier, [&](const Restated& one) {
      return std::ranges::any_of(one.analysis.actions, cleans);
    });
  }

  // What new code must tolerate, as a clause; empty if the releases can share the column.
  [[nodiscard]] std::string obstacle() const {
    if (!removed_.empty() && expects_removed_values()) return "while rows still have " + as_literals(removed_);
    if (const auto moved = moved_value()) return "while " + as_sql_text(*moved) + " still sorts in its old position";
    return is_mapped() ? "although USING also converts the values that new code has written" : "";
  }

  [[nodiscard]] std::string type() const { return name_beside(draft_, its_.type, its_.type.name); }
  [[nodiscard]] std::string temporary() const { return name_beside(draft_, its_.type, temporary_); }
  [[nodiscard]] std::string alter(const EnumColumn& column) const {
    return "ALTER TABLE " + name_beside(draft_, column.table, column.table.name) + " ALTER COLUMN " +
           sql_name(column.name);
  }
  [[nodiscard]] std::string set_default(const EnumColumn& column) const {
    return alter(column) + " SET DEFAULT " + with_type_name(column.new_default, its_.created.name, its_.type.name);
  }

  [[nodiscard]] Restated in_stage(Stage stage, const std::string& text, Purpose purpose) const {
    Restated made = restated_as(draft_, first_, text);
    made.piece.emplace().stage = stage;
    made.piece->purpose = std::move(purpose);
    return made;
  }

  [[nodiscard]] std::string add_values() const {
    std::string sql;
    for (auto value = its_.new_values.begin(); value != its_.new_values.end(); ++value) {
      if (std::ranges::count(added_, *value) == 0) continue;
      const std::string position = value == its_.new_values.begin() ? "BEFORE " + as_sql_text(its_.old_values.front())
                                                                    : "AFTER " + as_sql_text(*(value - 1));
      sql += fmt::format("  ALTER TYPE {} ADD VALUE IF NOT EXISTS {} {};\n", type(), as_sql_text(*value), position);
    }
    if (needs_copy()) return sql;
    // Nothing replaces the type afterwards, so the migrations must have been right about it.
    return sql +
           fmt::format(
               R"(  IF ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = {0}::regtype ORDER BY enumsortorder) <> ARRAY[{1}] THEN
    RAISE EXCEPTION 'type % has other values, or another order, than split expected', {0}
      USING HINT = 'Apply the original migration unsplit during a maintenance window.';
  END IF;
)",
               as_sql_text(type()), as_literals(its_.new_values));
  }

  // What new code needs from the start.
  void prepare(std::vector<Restated>& result) const {
    if (!added_.empty() || !needs_copy()) {
      result.push_back(in_stage(Stage::kPreDeploy, "DO $syzygy$\nBEGIN\n" + add_values() + "END\n$syzygy$",
                                {"extend_" + its_.type.name, "add the new values to " + describe(its_.type)}));
      result.back().piece.value().kind = StepKind::kNoTransaction;  // a new value cannot be used until it is committed
    }
    for (const EnumColumn& column : its_.columns) {
      if (!column.new_default.empty()) result.push_back(restated_as(draft_, first_, set_default(column)));
    }
  }

  [[nodiscard]] std::string conversion(const EnumColumn& column) const {
    const std::string target = temporary() + (column.is_array ? "[]" : "");
    const std::string label = sql_name(column.name) + "::text";
    std::string value = label + "::" + target;
    if (!column.mapping.empty()) {
      const std::string mapped = "(" + with_type_name(column.mapping, its_.created.name, temporary_) + ")::" + target;
      // The author's expression does not expect the values that only new code writes.
      value = added_.empty()
                  ? mapped
                  : fmt::format("CASE WHEN {} IN ({}) THEN {} ELSE {} END", label, as_literals(added_), value, mapped);
    }
    return alter(column) + " TYPE " + target + " USING " + value;
  }

  void complete(std::vector<Restated>& result) const {
    const std::size_t first = result.size();
    if (needs_copy()) {
      result.push_back(in_stage(Stage::kPostDeploy,
                                "CREATE TYPE " + temporary() + " AS ENUM (" + as_literals(its_.new_values) + ")",
                                {"create_new_" + its_.type.name, "create the replacement of " + describe(its_.type)}));
    }
    std::string finish =
        fmt::format("  DROP TYPE {};\n  ALTER TYPE {} RENAME TO {};\n", type(), temporary(), sql_name(its_.type.name));
    for (const EnumColumn& column : its_.columns) {
      const Restated& original = statements_[column.converted_by.value_or(0)];
      if (column.changes_default && (needs_copy() || column.new_default.empty()))
        result.push_back(restated_as(draft_, original, alter(column) + " DROP DEFAULT"));
      if (needs_copy()) result.push_back(restated_as(draft_, original, conversion(column)));
      if (!column.new_default.empty()) finish += "  " + set_default(column) + ";\n";
    }
    if (!needs_copy()) return;
    result.push_back(in_stage(Stage::kPostDeploy, "DO $syzygy$\nBEGIN\n" + finish + "END\n$syzygy$",
                              {"replace_" + its_.type.name, "replace " + describe(its_.type), true}));
    result[first].chunk.before = first_.chunk.before;
  }

  const SplitDraft& draft_;
  const std::vector<Restated>& statements_;
  EnumReplacement its_;
  const Restated& first_;
  Labels added_;
  Labels removed_;
  std::string temporary_;
};

Result<bool> restate_enum_replacements(const SplitDraft& draft, std::vector<Restated>& statements,
                                       PatternReport& report) {
  bool found = false;
  while (auto replacement = first_replacement(draft.directory, statements, report)) {
    statements = SYZYGY_TRY(EnumWriter(draft, statements, std::move(*replacement)).write());
    found = true;
  }
  return found;
}

}  // namespace

const Pattern kEnumReplacement{
    .purpose = "replace the enum in steps", .apply = restate_enum_replacements, .removes = true, .reorders = true};

bool replaces_enum(const op::AlterColumnType& changed) {
  return type_named(changed.type).name.ends_with("_syzygy_new");
}

std::optional<Migration> without_enum_transactions(const Migration& migration, const Schema& before) {
  const auto statements = statements_of(Dialect::kPostgres, migration.up);
  if (!statements || has_down_statements(migration)) return std::nullopt;
  const std::vector<Analysis> analyses = analyses_of(Dialect::kPostgres, *statements, before, migration.schema);
  Migration result = migration;
  std::vector<Restated> block;
  bool in_block = false;  // a COMMIT without BEGIN makes new enum values usable, and must stay
  // From the end, so that the offsets stay valid. The line breaks remain, for the places in messages.
  for (std::size_t i = statements->size(); i-- > 0;) {
    const Statement& statement = (*statements)[i];
    const Action& action = analyses[i].actions.front();
    if (!action.is<op::Begin, op::Commit>()) {
      block.insert(block.begin(), {statement, analyses[i], {}, std::nullopt});
      continue;
    }
    if (!analyses[i].plain_wrapper || action.is<op::Begin>() != in_block) return std::nullopt;
    if (PatternReport unused; in_block && !first_replacement(before, block, unused)) return std::nullopt;
    in_block = !in_block;
    block.clear();
    const bool has_semicolon = result.up.text.substr(statement.offset + statement.text.size(), 1) == ";";
    result.up.text.erase(statement.offset, statement.text.size() + (has_semicolon ? 1 : 0));
  }
  return in_block ? std::nullopt : std::optional(std::move(result));
}

}  // namespace syzygy::migration
