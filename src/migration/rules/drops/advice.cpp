#include "migration/rules/drops/advice.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/join.h"
#include "base/shell.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/common/table_move.h"
#include "migration/rules/drops/history.h"
#include "migration/rules/drops/programs.h"
#include "migration/rules/drops/successors.h"
#include "migration/rules/rules.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration::drop_rule {
namespace {

constexpr std::size_t kLeftBehindNamedMax = 15;
constexpr const char* kCopyBothWays =
    "copy every row, and let your own triggers copy in both directions until the drop";
// Without the row locks, the copy can bring back a value that is removed while it runs.
constexpr const char* kCopyLockedRows =
    "let your own triggers copy in both directions until the drop, and copy every row with SELECT ... FOR SHARE";
constexpr const char* kCopyBack = "give the expression with which a trigger computes the old column from the new one";
constexpr const char* kAlterInstead = "keep the table, and make the change with ALTER TABLE";

std::string listed(std::vector<std::string> names) {
  if (names.size() > kLeftBehindNamedMax + 1) {
    names[kLeftBehindNamedMax] = "and " + std::to_string(names.size() - kLeftBehindNamedMax) + " more";
    names.resize(kLeftBehindNamedMax + 1);
  }
  return join_text(names, ", ");
}

// Writes the question about one statement.
class Wording {
 public:
  Wording(Dialect dialect, const std::vector<Migration>& migrations, const History& history,
          const Successors& successors, const Removal& drop, const Doubt& doubt)
      : dialect_(dialect),
        migrations_(migrations),
        trace_(history.trace),
        schema_(history.schema),
        successors_(successors),
        drop_(drop),
        doubt_(doubt) {}

  void write(DropQuestion& question) const {
    question.answer = &kDroppedData;
    if (doubt_.kind != Doubt::Kind::kUnknownObject)
      question.question = question_about(kDroppedData.ruling, removed_name());
    switch (doubt_.kind) {
      case Doubt::Kind::kCopied:
        return write_copy(question);
      case Doubt::Kind::kPartlyCopied:
        question.problem = act() + ", but " + there() + " copies it to " + other() + " only in some rows";
        question.question = "May the values of " + removed_name() + " be lost in the rows that are not copied?";
        question.instead = edit_fix("copy every row: remove each LIMIT, and each condition on other columns");
        question.is_specific = true;
        return;
      case Doubt::Kind::kRemovedFirst:
      case Doubt::Kind::kErasesCopy:
        return write_spoiled_copy(question);
      case Doubt::Kind::kColumnsLeft:
        return write_columns_left(question);
      case Doubt::Kind::kCopiedEarlier:
        return write_earlier_copy(question);
      case Doubt::Kind::kCopyEnded:
        return write_ended_copy(question);
      case Doubt::Kind::kHandedOver:
        return write_handover(question);
      case Doubt::Kind::kWrittenInto:
        question.problem = act() + ". Trigger " + doubt_.trigger + " on " + other() + " (" + there() +
                           ") writes into it, but nothing copies its values out, so what old code writes there is lost";
        question.instead = edit_fix(kCopyBothWays);
        return;
      case Doubt::Kind::kNamedByProgram:
        return ask_about_program(trace_, drop_, doubt_.site, dialect_, question);
      case Doubt::Kind::kUnreadCode:
        if (trace_.runs[doubt_.site.run].script->captured.tool_reason)
          return ask_about_program(trace_, drop_, doubt_.site, dialect_, question);
        question.problem = act() + ", and " + there() + " runs code that Syzygy cannot read, which may copy it";
        question.instead = edit_fix("write that code as plain SQL, or move the drop to a later release");
        return;
      case Doubt::Kind::kReplaced:
        question.problem = act() + ", and the release adds " + other() + ", which could replace it";
        question.instead = way_to_keep();
        return;
      case Doubt::Kind::kUnknownObject:
        question.problem = "may drop tables or columns that it does not name";
        question.question = "May the values of every table and column that this statement drops be lost?";
        question.instead =
            edit_fix("replace the dynamic SQL with statements that name only the tables and columns that should go");
        return;
    }
  }

 private:
  [[nodiscard]] const Holder& holder(HolderId id) const { return trace_.holders[id]; }
  [[nodiscard]] std::string removed() const { return trace_.described(drop_.holder); }
  [[nodiscard]] std::string other() const { return trace_.described(doubt_.other); }
  [[nodiscard]] std::string removed_name() const { return trace_.named(drop_.holder); }
  [[nodiscard]] std::string other_name() const { return trace_.named(doubt_.other); }
  [[nodiscard]] std::string act() const {
    const char* verb = drop_.kind == Removal::Kind::kDelete      ? "deletes rows of "
                       : drop_.kind == Removal::Kind::kOverwrite ? "overwrites "
                                                                 : "drops ";
    return verb + removed();
  }
  [[nodiscard]] std::string in_later_release() const {
    return drop_.kind == Removal::Kind::kDrop ? "drop the source in a later release"
                                              : "move this statement to a later release";
  }
  // The author cannot edit a steps file.
  [[nodiscard]] std::string there() const {
    const Run& run = trace_.runs[doubt_.site.run];
    const std::string& file = original_of(migrations_[run.migration]).up.path;
    return file == run.script->path ? file + ":" + std::to_string(doubt_.site.place.line) : file;
  }

  void write_spoiled_copy(DropQuestion& question) const {
    question.question = "May the values that this statement removes from " + removed_name() + " be lost?";
    question.is_specific = true;
    if (doubt_.kind == Doubt::Kind::kRemovedFirst) {
      question.problem = act() + " before the deployment, but " + there() + " copies it to " + other() +
                         " only after the deployment, so the removed values never reach the copy";
      question.instead = edit_fix("move the statement to a post_deploy migration, which runs after the copy");
    } else {
      question.problem = act() + ", and trigger " + doubt_.trigger + " passes that change on to " + other() +
                         ", where " + there() + " has copied the values, so the copy loses them too";
      question.instead = way_to_end_trigger();
    }
  }

  // In the same migration, the lock of DROP TRIGGER would last as long as the data change.
  [[nodiscard]] Fix way_to_end_trigger() const {
    const std::string move = "move the statement to a post_deploy migration";
    if (doubt_.trigger_ends) return edit_fix(move + " that runs after the release has dropped the trigger");
    const std::string table = sql_name(holder(holder(drop_.holder).table).name);
    return edit_fix((trace_.is_late(drop_.site) ? "" : move + ", and ") +
                        "first drop the trigger, in a new migration before this one",
                    "-- syzygy:stage post_deploy\nDROP TRIGGER " + sql_name(doubt_.trigger) +
                        (dialect_ == Dialect::kPostgres ? " ON " + table : "") + ";");
  }

  void write_columns_left(DropQuestion& question) const {
    std::vector<std::string> names;
    for (const HolderId id : doubt_.left) names.push_back(holder(id).column);
    const std::string columns = (names.size() > 1 ? "columns " : "column ") + listed(std::move(names));
    question.problem = act() + ". Triggers keep a copy of its other columns current, but nothing copies " + columns;
    question.question = question_about(kDroppedData.ruling,
                                       doubt_.left.size() == 1 ? trace_.named(doubt_.left.front()) : "these columns");
    question.instead = edit_fix("add " + columns + " to the copy, and to the triggers in both directions");
    question.is_specific = true;
  }

  void write_earlier_copy(DropQuestion& question) const {
    const bool is_guess = doubt_.other == holder(drop_.holder).table;  // as when dynamic SQL computes the name
    question.answer = &kCopyLosesWrites;
    question.problem = act() + ". " + there() +
                       (is_guess ? " may have copied it within the table" : " copied it to " + other()) +
                       " before an earlier deployment, and missed what old code wrote afterwards";
    question.question = "Does " + (is_guess ? "any such copy" : other_name()) +
                        " now have every value that was written to " + removed_name() + "?";
    question.instead = edit_fix(
        "find the rows in which the copy differs from its source, store whichever value was written last in the "
        "copy, and " +
        in_later_release());
  }

  void write_ended_copy(DropQuestion& question) const {
    question.answer = &kCopyLosesWrites;
    question.problem = act() + ". " + there() + " copied it to " + other() +
                       ", but the triggers that kept that copy current ended with an earlier release. What code has "
                       "written only to the source since then is lost";
    question.question =
        "Since that release, has all code written " + other_name() + " whenever it wrote " + removed_name() + "?";
    question.instead = edit_fix("first deploy code that writes both places, then correct the outdated copies, and " +
                                in_later_release());
  }

  [[nodiscard]] bool is_behind_view(const Handover& handover) const {
    return !handover.heir && !holder(drop_.holder).dropped && doubt_.copies.empty();
  }

  [[nodiscard]] std::string left_behind(const Handover& handover) const {
    std::vector<std::string> left;
    const KnownTable* table = handover.heir ? schema_.table(holder(*handover.heir).name) : nullptr;
    const std::vector<std::string>* shown = handover.heir ? nullptr : schema_.parts_of(handover.name);
    for (const HolderId part : drop_.parts) {
      const std::string& name = holder(part).column;
      if ((table != nullptr && table->column(name) == nullptr) ||
          (shown != nullptr && std::ranges::count(*shown, name) == 0))
        left.push_back("column " + name);
    }
    left.insert(left.end(), handover.left.begin(), handover.left.end());
    const char* fate = is_behind_view(handover) ? ". These stay with the table: "
                                                : ". These are lost too, unless the release recreates them: ";
    return left.empty() ? "" : fate + listed(std::move(left));
  }

  void write_handover(DropQuestion& question) const {
    const Handover& handover = trace_.handovers.at(drop_.holder);
    const std::string table = describe(handover.name);
    const std::string heir = handover.heir ? "table" : "view";
    question.problem = (holder(drop_.holder).dropped ? "drops " : "renames ") + table + ", and gives its name to " +
                       (handover.heir ? "another table" : "a view");
    if (is_behind_view(handover)) {  // a join can hide rows, and cannot be written without a trigger
      question.problem += ". The table keeps its rows, but the old name reaches only those that the view shows";
      question.question = "Does the view show every row that the code needs, and accept the code's writes?";
    } else if (doubt_.copies.empty()) {
      question.problem += ". This release does not copy the rows, so they are lost to the application";
      question.question = "May the application lose every row that " + table + " has by then?";
    } else {
      question.answer = &kCopyLosesWrites;
      question.problem += ". " + there() + " copies the rows, but a write during or after that copy can be lost";
      question.question = "Is " + table + " free of writes from the copy until the rename, and does the new " + heir +
                          " have everything that the code needs?";
    }
    question.problem += left_behind(handover);
    question.instead = edit_fix(kAlterInstead + (", or give the new " + heir + " another name"));
    question.is_specific = true;
  }

  // A table with a foreign key is part of the application's model, and the drop of a type would take the backup along.
  [[nodiscard]] std::optional<Fix> way_to_archive() const {
    const HolderId backup = holder(doubt_.other).table;
    const auto is_backup = [&](const Copy& copy) {
      const HolderId table = holder(copy.destination).table;
      return !copy.flow->by_trigger && trace_.is_new(table) && !trace_.neighbours.contains(table);
    };
    const HolderId source = holder(drop_.holder).table;
    if (!std::ranges::all_of(doubt_.copies, is_backup) || (drop_.action.is<op::Drop>() && source != drop_.holder))
      return std::nullopt;
    const char* removal = drop_.kind == Removal::Kind::kDrop     ? "drop"
                          : drop_.kind == Removal::Kind::kDelete ? "deletion"
                                                                 : "change";
    std::string words = "if " + trace_.described(backup) +
                        " is only a backup that no code uses, give its creation, the copy and the " + removal +
                        " a migration of their own, which also covers what new code has written";
    std::string code = "-- syzygy:stage post_deploy";
    if (doubt_.archive_needs_lock) {
      words += ", and blocks queries";
      code += "\nLOCK TABLE " + sql_name(holder(source).name) + " IN ACCESS EXCLUSIVE MODE;";
    }
    return edit_fix(words + "; begin with", code);
  }

  [[nodiscard]] bool needs_row_locks() const {
    return !trace_.has_one_writer && holder(doubt_.other).table != holder(drop_.holder).table;
  }

  // What a move still lacks, although its triggers copy in both directions.
  [[nodiscard]] Fix way_to_complete() const {
    if (drop_.kind != Removal::Kind::kDrop) return edit_fix(in_later_release());
    std::string words = "once the triggers exist, add a pre_deploy migration that copies every row with ";
    words += needs_row_locks() ? "SELECT ... FOR SHARE" : "an UPDATE of the copy";
    words += ", without a LIMIT or a condition on other columns";
    const Holder& source = holder(drop_.holder);
    const Holder& copy = holder(doubt_.other);
    if (source.table == drop_.holder) return edit_fix(words + ", and let the triggers copy each DELETE");
    if (copy.table != source.table || copy.column.empty()) return edit_fix(words);
    return edit_fix(words + "; EXPRESSION is what the trigger computes from " + source.column,
                    "UPDATE " + sql_name(holder(copy.table).name) + " SET " + sql_name(copy.column) + " = EXPRESSION;");
  }

  // What the triggers on the table of `from` write from it into the table of `to`.
  [[nodiscard]] std::vector<const Flow*> trigger_flows(HolderId from, HolderId to) const {
    std::vector<const Flow*> flows;
    const auto triggers = trace_.triggers.find(holder(from).table);
    if (triggers == trace_.triggers.end()) return flows;
    for (const Trigger& trigger : triggers->second) {
      if (trigger.of_split || (trigger.ended && !trace_.in_release(*trigger.ended))) continue;
      for (const Flow& flow : trigger.flows) {
        const bool reaches = holder(to).table == to ? holder(flow.target).table == to : flow.target == to;
        if (reaches && flow.kind != RowWrite::Kind::kDelete && trace_.reads(flow.all, from)) flows.push_back(&flow);
      }
    }
    return flows;
  }

  // The columns whose conditions keep rows out of a move that has triggers in both directions. Empty for other moves.
  [[nodiscard]] std::string filters_of_move() const {
    std::vector<const Flow*> flows = trigger_flows(drop_.holder, doubt_.other);
    const std::vector<const Flow*> back = trigger_flows(doubt_.other, drop_.holder);
    if (flows.empty() || back.empty() || drop_.kind != Removal::Kind::kDrop) return {};
    flows.insert(flows.end(), back.begin(), back.end());
    flows.push_back(doubt_.copies.front().flow);
    std::set<HolderId> filters;
    for (const Flow* flow : flows) filters.insert(flow->filters.begin(), flow->filters.end());
    filters.erase(drop_.holder);
    filters.erase(doubt_.other);
    const auto is_key = [&](HolderId id) { return holder(id).is_key; };
    if (!std::ranges::all_of(filters, is_key)) std::erase_if(filters, is_key);  // the ORDER BY id after a WHERE
    return join_text(filters, ", ", [&](HolderId id) { return trace_.named(id); });
  }

  void write_copy(DropQuestion& question) const {
    question.answer = &kCopyLosesWrites;
    const bool is_two_way =
        std::ranges::all_of(doubt_.copies, [](const Copy& one) { return one.is_forwarded && one.is_copied_back; });
    const std::string filters = filters_of_move();
    std::string gap = is_two_way ? "The triggers may miss some rows" : "No triggers keep both current";
    if (!filters.empty()) gap = "A condition on " + filters + " leaves some rows out of the copy or its triggers";
    question.problem = act() + ", which " + there() + " reads to write " + other() + ". " + gap +
                       ", so a write during the rollout can be lost";
    question.question = "May writes to " + removed_name() + " or its copy be lost during the rollout?";
    question.instead = is_two_way ? way_to_complete() : edit_fix(needs_row_locks() ? kCopyLockedRows : kCopyBothWays);
    if (!filters.empty())
      question.instead =
          edit_fix("copy every row: remove each condition on " + filters + " from the copy and the triggers");
    question.archive = way_to_archive();
    const Flow& copy = *doubt_.copies.front().flow;
    if (copy.writer && copy.writer->way_to_move && trace_.runs[copy.site.run].migration == question.migration &&
        !trace_.is_late(copy.site)) {
      question.instead = *copy.writer->way_to_move;
      question.split_has_recipe = question.instead.kind == Fix::Kind::kSplit;
    }
    const Run& run = trace_.runs[copy.site.run];
    const Holder& target = holder(copy.target);
    if (drop_.action.is<op::DropColumn>() && copy.kind == RowWrite::Kind::kUpdate && !copy.by_trigger &&
        !trace_.is_new(copy.target))
      question.instead = move_over_releases("an existing column");
    const bool fills_new_column = dialect_ == Dialect::kPostgres && copy.kind == RowWrite::Kind::kUpdate &&
                                  target.table == holder(drop_.holder).table && trace_.is_new(copy.target);
    const auto is_of_row = [&](HolderId id) {
      const HolderId table = holder(id).table;
      return table == id || table == target.table || holder(table).is_partition;
    };
    if (!fills_new_column || copy.by_trigger || copy.is_uncertain || !std::ranges::all_of(copy.all.named, is_of_row))
      return;
    if (origin_of(dialect_, run.script->text) != FileOrigin::kAuthor) {
      if (std::ranges::any_of(doubt_.copies, &Flow::by_trigger, &Copy::flow) &&
          std::ranges::none_of(doubt_.copies, &Copy::is_copied_back))
        write_one_way_copy(question);
    } else if (target.added->run == copy.site.run) {
      question.fill = run.migration;
      question.split_has_recipe = run.migration == question.migration;
      if (run.migration != question.migration)
        question.instead = {Fix::Kind::kCommand, "let split keep the copy current",
                            "syzygy split " + for_shell(run.script->path)};
    } else {
      question.instead =
          edit_fix("add and fill the new column in one migration, and run syzygy split on that migration");
    }
  }

  // Without a table, --reverse is about every column of that name.
  [[nodiscard]] std::string column_to_reverse() const {
    const Holder& dropped = holder(drop_.holder);
    const auto is_namesake = [&](const Removal& other) {
      return other.kind != Removal::Kind::kDynamicDrop && other.holder != drop_.holder &&
             holder(other.holder).column == dropped.column;
    };
    const bool is_ambiguous = std::ranges::any_of(trace_.removals, is_namesake);
    return (is_ambiguous ? sql_name(holder(dropped.table).name.name) + "." : "") + sql_name(dropped.column);
  }

  void write_one_way_copy(DropQuestion& question) const {
    question.answer = &kOneWayCopy;
    question.problem = act() + ", from which a trigger computes " + other() +
                       ". Nothing copies back, so old code reads outdated values, and old code's write of such an "
                       "outdated value is lost";
    question.question = question_about(kOneWayCopy.ruling, removed_name());
    const Migration& fill = migrations_[trace_.runs[doubt_.site.run].migration];
    const std::string flag = "--reverse " + for_shell(column_to_reverse() + " = EXPRESSION");
    question.instead = split_fix(kCopyBack, flag);
    if (fill.steps_file && fill.steps_file != migrations_[question.migration].steps_file)
      question.instead = {Fix::Kind::kCommand, kCopyBack, fill.steps_file->split_command() + " " + flag};
    question.is_specific = true;
  }

  [[nodiscard]] Fix way_to_keep() const {
    const Holder& dropped = holder(drop_.holder);
    const Holder& added = holder(doubt_.other);
    if (dropped.table == drop_.holder && added.table == doubt_.other) {
      if (added.name == dropped.name) return edit_fix(kAlterInstead);
      return edit_fix("keep the table, make any other change with ALTER TABLE, and change the name with",
                      "ALTER TABLE " + sql_name(dropped.name) + " RENAME TO " + sql_name(added.name.name) + ";");
    }
    if (dropped.table == added.table && added.column == dropped.column)
      return edit_fix("keep the column, and make the change with ALTER TABLE");
    if (dropped.table != added.table || !added.addition) return edit_fix(kCopyBothWays);
    return edit_fix(successors_.way_to_rename(drop_, std::array{&added}));
  }

  Dialect dialect_;
  const std::vector<Migration>& migrations_;
  const Trace& trace_;
  const Schema& schema_;
  const Successors& successors_;
  const Removal& drop_;
  const Doubt& doubt_;
};

}  // namespace

void advise(Dialect dialect, const std::vector<Migration>& migrations, const History& history,
            const Successors& successors, const Removal& drop, const Doubt& doubt, DropQuestion& question) {
  Wording(dialect, migrations, history, successors, drop, doubt).write(question);
}

}  // namespace syzygy::migration::drop_rule
