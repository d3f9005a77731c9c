#include "migration/sql/uses/write_targets.h"

#include <algorithm>
#include <utility>

#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

class WriteTargetReader {
 public:
  WriteTargetReader(Dialect dialect, std::string_view code) : dialect_(dialect), tokens_(dialect, code) {}

  std::vector<WriteTarget> read() && {
    for (; at_ < tokens_.size(); ++at_) {
      if (is_new_field(at_)) {
        read_new_fields();
      } else if (is_branch()) {
        read_branch();
      } else if (!tokens_.is_any(at_ - 1, {"FOR", "KEY", "ON", "DO"})) {  // FOR UPDATE, ON DELETE, a rule's action
        read_statement();
      }
    }
    return std::move(targets_);
  }

 private:
  using Form = WriteTarget::Form;

  [[nodiscard]] bool is(std::initializer_list<std::string_view> keywords) const {
    return tokens_.is_any(at_, keywords);
  }

  [[nodiscard]] WriteTarget target_of_keyword(Form form) const {
    return {.form = form,
            .token = at_,
            .inserts = is({"INSERT", "COPY"}),
            .updates = is({"UPDATE"}),
            .deletes = is({"DELETE", "TRUNCATE"})};
  }

  void read_statement() {
    const bool merges = is({"MERGE", "REPLACE"}) && tokens_[at_ + 1].is("INTO");
    const bool refreshes = tokens_[at_].is("REFRESH") && tokens_[at_ + 1].is("MATERIALIZED");
    if (!merges && !refreshes && !is({"INSERT", "COPY", "UPDATE", "DELETE", "TRUNCATE"})) return;
    const bool resolves_conflicts = tokens_[at_ + 1].is("OR");  // SQLite's OR REPLACE
    std::size_t name = at_ + (refreshes || resolves_conflicts ? 3 : 1);
    while (tokens_.is_any(name, {"INTO", "FROM", "TABLE", "ONLY", "CONCURRENTLY"})) ++name;
    if (!tokens_.is_name(name)) return;
    WriteTarget target = target_of_keyword(Form::kStatement);
    target.table = table_ = tokens_.qualified_name(name);
    if (merges || refreshes || resolves_conflicts) target.inserts = target.updates = target.deletes = true;
    if (is({"INSERT", "REPLACE"})) read_inserted(name + (tokens_[name + 1].is("AS") ? 3 : 1), target);
    if (is({"UPDATE"})) read_assigned(name + 1, target);
    targets_.push_back(std::move(target));
  }

  // In PL/pgSQL, a whole statement may also follow THEN.
  [[nodiscard]] bool is_branch() const {
    if (table_.name.empty() || !tokens_.is_any(at_ - 1, {"DO", "THEN"})) return false;
    const Lexeme next = tokens_[at_ + 1];
    return (is({"UPDATE"}) && next.is("SET")) || (is({"INSERT"}) && !next.is("INTO")) ||
           (is({"DELETE"}) && !next.is("FROM"));
  }

  void read_branch() {
    WriteTarget branch = target_of_keyword(tokens_[at_ - 1].is("DO") ? Form::kConflictBranch : Form::kMergeBranch);
    branch.table = table_;
    if (branch.inserts) read_inserted(at_ + 1, branch);
    if (branch.updates) read_assigned(at_ + 1, branch);
    targets_.push_back(std::move(branch));
  }

  // `i` is where the column list would begin.
  void read_inserted(std::size_t i, WriteTarget& target) const {
    if (tokens_[i].text == "(" && !tokens_.is_any(i + 1, {"SELECT", "WITH", "VALUES", "TABLE"})) {
      for (++i; i < tokens_.size() && tokens_[i].text != ")"; ++i) {
        if (begins_item(i)) target.inserted.push_back(tokens_.name(i));
      }
      return;
    }
    if (tokens_[i].is("OVERRIDING")) i += 3;
    target.inserts_by_position = !tokens_[i].is("DEFAULT");  // DEFAULT VALUES
    if (tokens_[i].is("VALUES")) target.value_count = count_values(i + 2);
    if (tokens_[i].is("SELECT")) target.value_count = count_values(i + 1);
  }

  [[nodiscard]] bool begins_item(std::size_t i) const {
    return tokens_.is_name(i) && (tokens_[i - 1].is("SET") || tokens_[i - 1].text == "," || tokens_[i - 1].text == "(");
  }

  // Whether the token ends a list of values or assignments, if it is outside parentheses and CASE.
  [[nodiscard]] bool ends_list(std::size_t i) const {
    if (tokens_[i - 1].is("DISTINCT")) return false;  // IS DISTINCT FROM
    return tokens_.is_any(i, {"WHERE", "FROM", "RETURNING", "WHEN", "UNION"});
  }

  [[nodiscard]] int nesting_with_case(std::size_t i) const {
    return tokens_.nesting(i) + static_cast<int>(tokens_.is_any(i, {"CASE"})) -
           static_cast<int>(tokens_.is_any(i, {"END"}));
  }

  [[nodiscard]] bool continues_statement(std::size_t i) const { return i < tokens_.size() && tokens_[i].text != ";"; }

  [[nodiscard]] std::optional<std::size_t> count_values(std::size_t i) const {
    std::size_t count = 1;
    for (int depth = 0; continues_statement(i) && depth >= 0; depth += nesting_with_case(i++)) {
      if (depth > 0) continue;
      if (ends_list(i)) break;
      const bool expands = tokens_[i - 1].is("SELECT") || tokens_[i - 1].text == "." || tokens_[i - 1].text == ",";
      if (tokens_[i].text == "*" && expands) return std::nullopt;
      if (tokens_[i].text == ",") ++count;
    }
    return count;
  }

  // At most "* AS alias" lies between `i` and SET.
  void read_assigned(std::size_t i, WriteTarget& target) const {
    const std::size_t last = i + 3;
    while (i < last && !tokens_[i].is("SET")) ++i;
    if (!tokens_[i++].is("SET")) return;
    bool is_left_side = true;
    for (int depth = 0; continues_statement(i) && depth >= 0; depth += nesting_with_case(i++)) {
      if (depth == 0 && ends_list(i)) break;
      if (depth == 0 && (tokens_[i].text == "," || tokens_[i].text == "=")) is_left_side = tokens_[i].text == ",";
      if (is_left_side && begins_item(i)) target.assigned.push_back(tokens_.name(i));
    }
  }

  [[nodiscard]] bool is_new_field(std::size_t i) const {
    return dialect_ == Dialect::kPostgres && tokens_[i].is("NEW") && tokens_[i + 1].text == "." &&
           tokens_.is_name(i + 2);
  }

  // NEW.c := x, NEW.c = x as a statement of its own, or INTO NEW.a, NEW.b.
  void read_new_fields() {
    const bool begins = tokens_[at_ - 1].text == ";" || tokens_.is_any(at_ - 1, {"BEGIN", "THEN", "ELSE", "LOOP"});
    const bool is_assignment =
        (tokens_[at_ + 3].text == ":" && tokens_[at_ + 4].text == "=") || (begins && tokens_[at_ + 3].text == "=");
    if (!is_assignment && !tokens_.is_any(at_ - 1, {"INTO", "STRICT"})) return;
    WriteTarget row{.form = Form::kTriggerRow, .token = at_, .updates = true, .assigned = {tokens_.name(at_ + 2)}};
    for (std::size_t i = at_ + 4; tokens_[i - 1].text == "," && is_new_field(i); i += 4)
      row.assigned.push_back(tokens_.name(i + 2));
    targets_.push_back(std::move(row));
  }

  Dialect dialect_;
  TokenList tokens_;
  std::size_t at_ = 0;
  std::vector<WriteTarget> targets_;
  ObjectName table_;  // the table of the last statement
};

}  // namespace

bool WriteTarget::names(std::string_view column) const {
  return std::ranges::count(inserted, column) > 0 || std::ranges::count(assigned, column) > 0;
}

std::vector<WriteTarget> write_targets(Dialect dialect, std::string_view code) {
  return WriteTargetReader(dialect, code).read();
}

std::set<std::string> columns_assigned(Dialect dialect, std::string_view code, std::string_view table) {
  std::set<std::string> columns;
  for (const WriteTarget& target : write_targets(dialect, code)) {
    if (target.form == WriteTarget::Form::kTriggerRow || target.table.name == table)
      columns.insert(target.assigned.begin(), target.assigned.end());
  }
  return columns;
}

EquatedNames names_equated_by(std::string_view code, const WriteTarget& write) {
  const TokenList tokens(Dialect::kPostgres, code);
  EquatedNames names;
  std::string signs;
  bool in_condition = false;
  int depth = 0;
  for (std::size_t i = write.token; i < tokens.size() && tokens[i].text != ";"; ++i) {
    depth += tokens.nesting(i);
    if (!in_condition) {
      in_condition = depth == 0 && tokens.is_any(i, {"WHERE"});
    } else if (!tokens.is_name(i)) {
      if (tokens[i].text.find_first_not_of("(),.") != std::string_view::npos) signs += tokens[i].text;
    } else if (tokens[i + 1].text != "." && !tokens.is_any(i, {"COALESCE"})) {
      const bool is_of_trigger_row = tokens[i - 1].text == "." && tokens.is_any(i - 2, {"OLD", "NEW"});
      (is_of_trigger_row ? names.of_trigger_row : names.others).insert(tokens.name(i));
    }
  }
  return signs == "=" ? names : EquatedNames{};
}

}  // namespace syzygy::migration
