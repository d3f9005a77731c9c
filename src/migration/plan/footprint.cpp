#include "migration/plan/footprint.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "migration/effects/operation_traits.h"
#include "migration/plan/footprint_marks.h"
#include "migration/plan/footprint_relations.h"
#include "migration/sql/generated/guard_text.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace marking {
namespace {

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

// Whether the action lists everything that it inspects, so that other names in the statement are only references.
bool is_structural(const Action& action) {
  if (action.is<op::CreateTable>()) return !parts_of(action).empty();
  return action.is<op::CreateIndex, op::ColumnType, op::DropColumn, op::SetNotNull, op::DropNotNull, op::SetDefault,
                   op::DropDefault, op::AddConstraint, op::DropConstraint, op::ValidateConstraint, op::Drop, op::Rename,
                   op::Permit, op::Restrict, op::CommentOnColumn, op::ReadInBody>();
}

// Follows the statements of one footprint in their order.
class StatementMarks {
 public:
  explicit StatementMarks(Marks& marks) : marks_(marks), relations_(marks) {}

  // `text` is the statement for PostgreSQL, and empty otherwise.
  void follow(const Analysis& analysis, std::string_view text) {
    // A query, or code: every relation that it names.
    const bool reads = !std::ranges::all_of(analysis.actions, is_structural);
    marks_.begin_statement(analysis, text, reads);
    // In the plan hash of 0.8.0, such a call is unknown code.
    if (marks_.whole() == nullptr && !analysis.rare_builtins.empty())
      note_opaque(Action(op::Call{}, {ObjectKind::kFunction, "", analysis.rare_builtins.front()}));
    for (const Action& action : analysis.actions) follow(action);
    for (const Action& action : analysis.actions) {
      if (action.is<op::ReadInBody>()) marks_.need_rows(action.object);  // now, not when a routine is called
    }
    for (const ObjectName& name : analysis.names) {
      if (is_routine_or_type(name.kind)) {
        marks_.need(kOther, name);
      } else if (reads) {
        marks_.need_all(name);
      }
    }
  }

  // A statement that split wrote. `block` is its text if it is a DO block, and otherwise empty.
  void follow_split(const Analysis& analysis, std::string_view block) {
    marks_.begin_split_statement(analysis, block);
    for (const Action& action : analysis.actions) follow_split(action);
    for (const ObjectName& name : analysis.names) {
      const auto acts_on_it = [&](const Action& action) {
        return action.object == name || action.on == name || action.other == name;
      };
      if (is_routine_or_type(name.kind)) {
        marks_.need(kOther, name);
      } else if (!is_of_catalogue(name) && std::ranges::none_of(analysis.actions, acts_on_it)) {
        marks_.need_all(name);
      }
    }
    if (block.empty()) return;
    const CatalogLookups lookups = lookups_of(block);
    const bool guards_definition = block.contains(kDiffersFromMigrations);
    for (const ObjectName& relation : lookups.relations) {
      marks_.need(kItself, relation);
      for (const std::string& column : lookups.columns) {
        marks_.need_column(relation, column);
        if (guards_definition) marks_.need(kStrict, relation, column);
      }
    }
  }

 private:
  void follow_split(const Action& action) {
    const auto* const update = action.as<op::Update>();
    const ObjectName& object = action.object;
    if (is_on_split_helper(action)) {
      if (object.kind == ObjectKind::kFunction) return marks_.change(kOther, object);
      const bool is_trigger = object.kind == ObjectKind::kTrigger;
      marks_.need(kItself, is_trigger ? action.on : object);
      return marks_.change(kPart, is_trigger ? action.on : object, is_trigger ? object.name : action.part);
    }
    const auto* const code = action.as<op::HiddenCode>();
    const auto* const call = action.as<op::Call>();
    const bool is_known_code = (code != nullptr && code->reason == op::HiddenCode::Reason::kDynamicSql) ||
                               (call != nullptr && !call->is_procedure) || action.is<op::ToggleTriggers>();
    if (is_known_code || action.is<op::Session, op::Maintenance, op::Adjust>()) {
      return marks_.need(is_routine_or_type(object.kind) ? kOther : kItself, object);
    }
    if (update == nullptr) return follow(action);
    marks_.need(kItself, object);
    marks_.need(kTriggers, object);
    for (const std::string& column : update->assigned) marks_.change(kColumn, object, column);
    for (const std::string& column : update->inputs) {
      if (!column.empty()) marks_.need_values(object, column);
    }
  }

  void note_opaque(const Action& action) {
    std::string why = why_opaque(action);
    if (why.empty()) return;
    Footprint& footprint = marks_.footprint;
    const bool provides = creates_new(action) && action.object.kind != ObjectKind::kOther;
    if (footprint.opaque.empty() || (footprint.only_provides && !provides)) footprint.opaque = std::move(why);
    footprint.only_provides = footprint.only_provides && provides;
    if (action.object.kind == ObjectKind::kExtension) marks_.need_any(kFreeNames);
  }

  // Defining a routine calls nothing.
  void follow_body(const Action& part) {
    if (part.is<op::Call>() && marks_.whole() != nullptr && !marks_.whole()->runs_queries)
      return marks_.need(kOther, part.object);
    follow(part);
  }

  void follow(const Action& action) {
    if (action.temporary) return;
    const ObjectName& object = action.object;
    note_opaque(action);
    if (action.is<op::ReadInBody>()) {
      marks_.need(kItself, object);
      for (const std::string& word : action.get<op::ReadInBody>().words) marks_.need(kColumn, object, word);
      return;
    }
    if (action.is<op::DefaultPrivileges>()) return marks_.change_any(kFirstRights);
    if (const auto* const comment = action.as<op::CommentOnColumn>()) {
      marks_.need(kItself, action.other);
      marks_.need_column(action.other, comment->column);
      return marks_.change(kPart, action.other, "\n" + comment->column);
    }
    if ((action.is<op::Create>()) && action.on.name.empty()) {
      marks_.need_any(kFirstRights);
    }
    if (is_routine_or_type(object.kind)) {
      marks_.need(kOther, object);
      if (object.kind != ObjectKind::kFunction) marks_.need(kItself, object);  // a table also defines a row type
      if (takes_away(action)) marks_.change_any(kFreeNames);
      if (changes_object(action)) marks_.change(kOther, object);
      if (action.is<op::RenameObject>()) {
        marks_.change(kOther, name_after(action));
      }
      for (const Action& part : parts_of(action)) follow_body(part);
      return;
    }
    if (!action.on.name.empty() && object.kind != ObjectKind::kIndex) {  // a trigger, policy, rule or privilege
      marks_.need(is_routine_or_type(action.on.kind) ? kOther : kItself, action.on);
      if (action.is<op::Permit, op::Restrict>()) {
        marks_.change(kRights, action.on);
        marks_.need_parts(action.on, action);
      } else {
        marks_.need_named(action.on);
        marks_.change(kTriggers, action.on);
      }
      return;
    }
    relations_.follow(action);
  }

  Marks& marks_;
  RelationMarks relations_;
};

}  // namespace
}  // namespace marking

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
  marking::Marks marks(before);
  marking::StatementMarks tracks(marks);
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    const bool has_text = dialect == Dialect::kPostgres && i < statements.size();
    tracks.follow(analyses[i], has_text ? statements[i].text : std::string_view());
    if (dialect != Dialect::kSqlite || i >= statements.size()) continue;
    // SQLite statements are read from tokens, not from a tree, so any word may be a table name.
    const bool alters = analyses[i].actions.front().is<op::AddColumn, op::DropColumn>();
    for (const std::string& name : names_in(dialect, statements[i].text)) {
      const ObjectName word{ObjectKind::kTable, "", name};
      if (alters) {
        marks.need(marking::kItself, word);
      } else {
        marks.need_all(word);
      }
    }
  }
  return std::move(marks.footprint);
}

Footprint piece_footprint_of(Dialect dialect, const Statement& statement, const Analysis& analysis,
                             const Schema& before, const Surroundings& whole) {
  if (dialect != Dialect::kPostgres) return footprint_of(dialect, {statement}, {analysis}, before);
  marking::Marks marks(before, std::nullopt, &whole);
  marking::StatementMarks tracks(marks);
  tracks.follow(analysis, statement.text);
  return std::move(marks.footprint);
}

Footprint file_footprint_of(Dialect dialect, const std::vector<Statement>& statements,
                            const std::vector<Analysis>& analyses, const Schema& before, FootprintDetail detail) {
  if (dialect != Dialect::kPostgres) return footprint_of(dialect, statements, analyses, before);
  const Surroundings whole(analyses);
  marking::Marks marks(before, detail, detail == FootprintDetail::kTables ? nullptr : &whole);
  marking::StatementMarks tracks(marks);
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    const std::string& text = statements[i].text;
    if (is_split_block(text)) {
      tracks.follow_split(analyses[i], text);
    } else if (std::ranges::all_of(analyses[i].actions, marking::is_on_split_helper)) {
      tracks.follow_split(analyses[i], {});
    } else {
      tracks.follow(analyses[i], text);
    }
  }
  return std::move(marks.footprint);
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
  marking::Marks marks(unknown);
  for (const Analysis& analysis : analyses) {
    for (const Action& action : analysis.actions) {
      if (action.is<op::RenameObject, op::SetSchema>()) {
        const marking::Aspect aspect =
            marking::is_routine_or_type(action.object.kind) ? marking::kOther : marking::kItself;
        for (const ObjectName& name : {action.object, name_after(action)}) marks.change(aspect, name);
      } else if (action.is<op::RenameColumn, op::RenameConstraint>()) {
        const marking::Aspect aspect = action.is<op::RenameColumn>() ? marking::kColumn : marking::kPart;
        for (const std::string& name : {action.part, std::string(new_name_of(action))})
          marks.change(aspect, action.object, name);
      }
    }
  }
  return std::move(marks.footprint);
}

}  // namespace syzygy::migration
