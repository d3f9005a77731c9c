#include "migration/rules/drops/drop_rule.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/join.h"
#include "base/shell.h"
#include "migration/rules/drops/declarations.h"
#include "migration/rules/drops/doubts.h"
#include "migration/rules/rules.h"
#include "migration/rules/table_move.h"
#include "migration/source/steps.h"
#include "migration/sql/deduplication.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace drop_rule {
namespace {

constexpr const char* kCopyBothWays = "copy every row, and let triggers copy in both directions until the drop";

bool may_remove_values(const Action& action) {
  const ObjectKind kind = action.object.kind;
  return action.is<op::DropColumn, op::DropOwned, op::ChangeRows, op::Truncate, op::AlterColumnType, op::Call,
                   op::HiddenCode>() ||
         (action.is<op::Drop>() && (kind == ObjectKind::kTable || action.cascade));
}

// Most releases cannot, and then the directory need not be traced.
bool may_remove_values(Dialect dialect, const Migration& migration) {
  auto statements = statements_of(dialect, migration.up).value_or(std::vector<Statement>{});
  return std::ranges::any_of(read_statements(dialect, std::move(statements)).analyses, [](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [](const Action& action) { return may_remove_values(action); });
  });
}

// Writes the question about one statement.
class Wording {
 public:
  Wording(Dialect dialect, const std::vector<Migration>& migrations, const Trace& trace, const Removal& drop,
          const Doubt& doubt)
      : dialect_(dialect), migrations_(migrations), trace_(trace), drop_(drop), doubt_(doubt) {}

  void write(DropQuestion& question) const {
    question.answer = &kDroppedData;
    question.question = kDroppedData.ruling.question;
    switch (doubt_.kind) {
      case Doubt::Kind::kCopied:
        return write_copy(question);
      case Doubt::Kind::kPartlyCopied:
        question.problem = act() + ", but " + there() + " copies it to " + other() + " only in some rows";
        question.question = "May the other values be discarded?";
        question.instead = edit_fix("copy every row: the condition may name only the copy's inputs and its target");
        question.is_specific = true;
        return;
      case Doubt::Kind::kCopiedEarlier:
        question.answer = &kCopyLosesWrites;
        question.problem = act() + ". " + there() + " copied it to " + other() +
                           " before an earlier deployment, and missed what old code wrote afterwards";
        question.question = "Is the copy complete nevertheless?";
        question.instead = edit_fix("correct the rows that differ, and drop it in a later release");
        return;
      case Doubt::Kind::kUnreadCode:
        question.problem = act() + ", and " + there() + " runs code that Syzygy cannot read, which may copy it";
        question.instead = edit_fix("write that code as plain SQL, or move the drop to a later release");
        return;
      case Doubt::Kind::kReplaced:
        question.problem = act() + ", and the release adds " + other() + ", which could replace it";
        question.instead = way_to_keep();
        return;
      case Doubt::Kind::kUnknownObject:
        question.problem = "may drop tables or columns that it does not name";
        question.question = "May their values be discarded?";
        question.instead = edit_fix("drop each of them with a statement of its own");
        return;
    }
  }

 private:
  [[nodiscard]] const Holder& holder(HolderId id) const { return trace_.holders[id]; }
  [[nodiscard]] std::string described(HolderId id) const {
    const std::string table = describe(holder(holder(id).table).name);
    return holder(id).table == id ? table : "column " + holder(id).column + " of " + table;
  }
  [[nodiscard]] std::string other() const { return described(doubt_.other); }
  [[nodiscard]] std::string act() const {
    const char* verb = drop_.kind == Removal::Kind::kDelete      ? "deletes rows of "
                       : drop_.kind == Removal::Kind::kOverwrite ? "overwrites "
                                                                 : "drops ";
    return verb + described(drop_.holder);
  }
  // The author cannot edit a steps file.
  [[nodiscard]] std::string there() const {
    const Run& run = trace_.runs[doubt_.site.run];
    const std::string& file = original_of(migrations_[run.migration]).up.path;
    return file == run.script->path ? file + ":" + std::to_string(doubt_.site.place.line) : file;
  }

  void write_copy(DropQuestion& question) const {
    question.answer = &kCopyLosesWrites;
    question.problem = act() + ", which " + there() + " reads to write " + other() +
                       ". No triggers keep both current, so a write during the rollout can be lost";
    question.question = "Is it certain that nothing writes either of them until then?";
    question.instead = edit_fix(kCopyBothWays);
    const Flow& copy = *doubt_.copies.front();
    const Run& run = trace_.runs[copy.site.run];
    const Holder& target = holder(copy.target);
    if (drop_.action.is<op::DropColumn>() && copy.kind == RowWrite::Kind::kUpdate && !copy.by_trigger &&
        !trace_.is_new(copy.target))
      question.instead = move_over_releases("a JSON key or an existing column");
    const bool fills_new_column = dialect_ == Dialect::kPostgres && copy.kind == RowWrite::Kind::kUpdate &&
                                  target.table == holder(drop_.holder).table && trace_.is_new(copy.target);
    const auto is_of_row = [&](HolderId id) {
      const HolderId table = holder(id).table;
      return table == id || table == target.table || holder(table).is_partition;
    };
    if (!fills_new_column || copy.by_trigger || copy.is_uncertain || !std::ranges::all_of(copy.all.named, is_of_row))
      return;
    if (origin_of(dialect_, run.script->text) != FileOrigin::kAuthor) {
      if (std::ranges::any_of(doubt_.copies, &Flow::by_trigger)) write_one_way_copy(question);
    } else if (target.added->run == copy.site.run) {
      question.fill = run.migration;
      if (run.migration != question.migration)
        question.instead = {Fix::Kind::kCommand, "", "syzygy split " + for_shell(run.script->path)};
    } else {
      question.instead = edit_fix("add and fill the new column in one migration, and run syzygy split on it");
    }
  }

  void write_one_way_copy(DropQuestion& question) const {
    question.answer = &kOneWayCopy;
    question.problem =
        act() + ", from which a trigger computes " + other() +
        ". Nothing copies back, so old code reads outdated values, and a write that sets one again is lost";
    question.question = kMayLoseWrites;
    const Migration& fill = migrations_[trace_.runs[doubt_.site.run].migration];
    const std::string flag = "--reverse " + for_shell(sql_name(holder(drop_.holder).column) + " = EXPRESSION");
    question.instead = split_fix("copy back", flag);
    if (fill.steps_file && fill.steps_file != migrations_[question.migration].steps_file)
      question.instead = {Fix::Kind::kCommand, "copy back", fill.steps_file->split_command() + " " + flag};
    question.is_specific = true;
  }

  [[nodiscard]] Fix way_to_keep() const {
    const Holder& dropped = holder(drop_.holder);
    const Holder& added = holder(doubt_.other);
    const std::string replace = "replace the drop and the addition with";
    const std::string alter = "ALTER TABLE " + sql_name(holder(dropped.table).name) + " RENAME ";
    if (dropped.table == drop_.holder && added.table == doubt_.other) {
      if (added.name == dropped.name) return edit_fix("keep the table, and change it with ALTER TABLE");
      return edit_fix(replace, alter + "TO " + sql_name(added.name.name) + ";");
    }
    if (dropped.table != added.table) return edit_fix(kCopyBothWays);
    if (added.column == dropped.column) return edit_fix("keep the column, and change it with ALTER TABLE");
    return edit_fix("copy it with an UPDATE, or " + replace,
                    alter + "COLUMN " + sql_name(dropped.column) + " TO " + sql_name(added.column) + ";");
  }

  Dialect dialect_;
  const std::vector<Migration>& migrations_;
  const Trace& trace_;
  const Removal& drop_;
  const Doubt& doubt_;
};

// Collects the doubts about each statement of an author, and leaves out those that a comment answers.
class Questions {
 public:
  Questions(Dialect dialect, const std::vector<Migration>& migrations, const Trace& trace)
      : dialect_(dialect), migrations_(migrations), trace_(trace), judge_(trace) {}

  void add(const Removal& drop) {
    std::optional<Doubt> doubt = judge_.doubt_about(drop);
    if (!doubt && drop.kind != Removal::Kind::kDrop) return;
    const Run& run = trace_.runs[drop.site.run];
    const Migration& migration = migrations_[run.migration];
    AuthorsFile& file = files_.try_emplace(run.first_step, dialect_, original_of(migration).up).first->second;
    const Statement* statement = migration.step > 0 ? file.source_of(drop.action) : file.at(drop.site.place);
    const Place place = statement != nullptr ? statement->place : Place{0, drop.site.order};
    Dropping& dropping = statements_.try_emplace({run.first_step, place}, Dropping{&file, statement}).first->second;
    ++dropping.objects;
    if (doubt) dropping.doubts.emplace_back(&drop, std::move(*doubt));
  }

  std::vector<DropQuestion> take() {
    std::vector<DropQuestion> questions;
    for (auto& [place, dropping] : statements_) {
      const std::vector<std::string> reasons = dropping.file->reasons_for(dropping.statement);
      const bool needs_names = dropping.objects > 1;
      std::erase_if(dropping.doubts, [&](const auto& one) {
        const std::string name = name_of(*one.first);
        return std::ranges::any_of(
            reasons, [&](const std::string& reason) { return !needs_names || name.empty() || mentions(reason, name); });
      });
      if (dropping.doubts.empty()) continue;
      DropQuestion& question = questions.emplace_back(question_about(dropping));
      if (!reasons.empty()) question.problem += ". The reason of the ignore comment does not name " + question.names;
    }
    return questions;
  }

 private:
  struct Dropping {
    const AuthorsFile* file = nullptr;
    const Statement* statement = nullptr;
    std::size_t objects = 0;
    std::vector<std::pair<const Removal*, Doubt>> doubts = {};
  };

  [[nodiscard]] std::string name_of(const Removal& drop) const {
    if (drop.kind == Removal::Kind::kDynamicDrop) return {};
    const Holder& holder = trace_.holders[drop.holder];
    return holder.table == drop.holder ? holder.name.name : holder.column;
  }

  [[nodiscard]] DropQuestion::Span span_of(const Site& site) const {
    const Run& run = trace_.runs[site.run];
    return {migrations_[run.migration].id, run.script->path, site.place, site.next};
  }

  [[nodiscard]] DropQuestion question_about(const Dropping& dropping) const {
    const auto& [drop, doubt] = dropping.doubts.front();
    DropQuestion question{.migration = trace_.runs[drop->site.run].migration, .place = drop->site.place};
    Wording(dialect_, migrations_, trace_, *drop, doubt).write(question);
    const Migration& migration = migrations_[question.migration];
    if (const Statement* statement = dropping.statement) {
      if (migration.step > 0) question.origin = {statement->place, statement->text};
      question.statement = {migration_id(migration.id), original_of(migration).up.path, statement->place,
                            dropping.file->end_of(*statement)};
    }
    for (const auto& [one, its_doubt] : dropping.doubts) {
      if (dropping.objects > 1 && !name_of(*one).empty()) append_item(question.names, ", ", name_of(*one));
      for (const Flow* copy : its_doubt.copies) question.copies.push_back(span_of(copy->site));
    }
    return question;
  }

  Dialect dialect_;
  const std::vector<Migration>& migrations_;
  const Trace& trace_;
  Judge judge_;
  std::map<std::size_t, AuthorsFile> files_;                      // by Run::first_step
  std::map<std::pair<std::size_t, Place>, Dropping> statements_;  // by that, and by their place in the file
};

// About the drops of the migrations[i] with dropping[i].
std::vector<DropQuestion> questions_about(const std::vector<bool>& dropping, const std::vector<Migration>& migrations,
                                          const std::vector<bool>& release, const std::vector<bool>& pending,
                                          const VerdictOptions& options) {
  bool may_drop = false;
  for (std::size_t i = 0; i < migrations.size() && !may_drop; ++i)
    may_drop = dropping[i] && may_remove_values(options.dialect, migrations[i]);
  if (!may_drop) return {};
  const Trace trace = trace_of(options.dialect, migrations, release, pending, options.stages, options.quit);
  Questions questions(options.dialect, migrations, trace);
  for (const Removal& drop : trace.removals) {
    if (dropping[trace.runs[drop.site.run].migration]) questions.add(drop);
  }
  return questions.take();
}

}  // namespace
}  // namespace drop_rule

bool DropQuestion::Span::contains(const Objection& objection) const {
  return objection.id == id && objection.file == file && begin <= objection.place && objection.place < end;
}

bool explains_drops(const Rule& rule) {
  return &rule == &kReplacedColumn || &rule == &kCopyLosesWrites || &rule == &kFillLosesWrites ||
         &rule == &kOverwrittenWrites || &rule == &kOneWayCopy;
}

std::vector<DropQuestion> questions_about_drops(const std::vector<Migration>& migrations,
                                                const std::vector<bool>& pending, const VerdictOptions& options) {
  std::vector<bool> release = pending;
  for (std::size_t i = 0; i < migrations.size(); ++i)
    release[i] = pending[i] || options.released_with.contains(original_of(migrations[i]).up.path);
  std::vector<DropQuestion> questions = drop_rule::questions_about(pending, migrations, release, pending, options);

  // `split` judges one file, and a later one may drop the source of its copy.
  std::vector<bool> later(migrations.size());
  for (std::size_t i = migrations.size(); i > 0 && !pending[i - 1]; --i) later[i - 1] = release[i - 1] = true;
  for (DropQuestion& question : drop_rule::questions_about(later, migrations, release, pending, options)) {
    question.is_specific = false;
    questions.push_back(std::move(question));
  }
  return questions;
}

}  // namespace syzygy::migration
