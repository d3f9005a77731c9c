#include "migration/source/tern_template.h"

#include <algorithm>
#include <cctype>
#include <expected>
#include <optional>
#include <set>
#include <vector>

#include "base/text.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kTemplateBlanks = " \t\r\n";
constexpr int kParenthesesMax = 20;
constexpr const char* kOnlyTern =
    "only tern can evaluate; write the resulting SQL (`tern print-migrations` shows it), or let tern run under "
    "`syzygy exec`";

// The error completes the sentence "... is a template that".
using Evaluated = std::expected<std::string, std::string>;

Evaluated look_up_in(const std::map<std::string, std::string>& in, std::string_view name, std::string_view why) {
  const auto found = in.find(std::string(name));
  if (found == in.end()) return std::unexpected(std::string(why));
  return found->second;
}

// The text between {{ and }}, read from the left. A condition is false if its value is empty.
class TemplateAction {
 public:
  TemplateAction(std::string_view text, const TernData& data) : rest_(trim(text, kTemplateBlanks)), data_(data) {}

  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  [[nodiscard]] bool is_comment() const { return rest_.starts_with("/*") && rest_.ends_with("*/"); }

  bool accept(std::string_view word) {
    if (next_word() != word) return false;
    skip(word.size());
    return true;
  }

  std::optional<std::string> quoted() {
    if (!rest_.starts_with('"') && !rest_.starts_with('`')) return std::nullopt;
    const std::size_t close = rest_.find(rest_.front(), 1);
    if (close == std::string_view::npos || rest_.substr(0, close).contains('\\')) return std::nullopt;
    std::string text(rest_.substr(1, close - 1));
    skip(close + 1);
    return text;
  }

  // A value that can be printed: .name, "text" or env "NAME".
  Evaluated value() {
    if (!accept("env")) return plain_value();
    const auto name = quoted();
    if (!name) return std::unexpected(kOnlyTern);
    return look_up_in(data_.environment, *name,
                      "is not set in the environment; export that variable and rerun the command");
  }

  Evaluated condition(int depth = 0) {
    const std::string_view function = next_word();
    const bool is_known = accept("eq") || accept("ne") || accept("not") || accept("and") || accept("or");
    if (!is_known) return function == "env" ? value() : operand(depth);
    std::vector<std::string> operands;
    while (!at_end() && !rest_.starts_with(')')) {
      auto one = SYZYGY_TRY(operand(depth));
      operands.push_back(std::move(one));
    }
    return apply(function, operands);
  }

 private:
  static Evaluated apply(std::string_view function, const std::vector<std::string>& operands) {
    const auto truth = [](bool holds) { return holds ? "true" : ""; };
    const std::size_t count = operands.size();
    const auto empty = std::ranges::find(operands, "");
    const auto filled = std::ranges::find_if_not(operands, &std::string::empty);
    if (function == "eq" && count > 1) return truth(std::ranges::count(operands, operands.front()) > 1);
    if (function == "ne" && count == 2) return truth(operands.front() != operands.back());
    if (function == "not" && count == 1) return truth(operands.front().empty());
    if (function == "and" && count > 0) return empty == operands.end() ? operands.back() : "";
    if (function == "or" && count > 0) return filled == operands.end() ? "" : *filled;
    return std::unexpected(kOnlyTern);
  }

  Evaluated operand(int depth) {
    if (!rest_.starts_with('(') || depth == kParenthesesMax) return plain_value();
    skip(1);
    auto inner = SYZYGY_TRY(condition(depth + 1));
    if (!rest_.starts_with(')')) return std::unexpected(kOnlyTern);
    skip(1);
    return inner;
  }

  Evaluated plain_value() {
    if (auto text = quoted()) return std::move(*text);
    const std::string_view word = next_word();
    const auto is_in_key = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
    if (!word.starts_with('.') || word.size() == 1 || !std::ranges::all_of(word.substr(1), is_in_key))
      return std::unexpected(kOnlyTern);
    skip(word.size());
    return look_up_in(data_.values, word.substr(1),
                      "has no value; write it below [data] in tern.conf, or give it with --placeholder NAME=VALUE");
  }

  [[nodiscard]] std::string_view next_word() const { return rest_.substr(0, rest_.find_first_of(" \t\r\n()\"`")); }
  void skip(std::size_t bytes) { rest_ = trim(rest_.substr(bytes), kTemplateBlanks); }

  std::string_view rest_;
  const TernData& data_;
};

bool in_comment(std::string_view text, std::size_t at) {
  const std::string_view before = text.substr(0, at);
  const std::size_t opened = before.rfind("/*");
  const bool in_block = opened != std::string_view::npos && before.find("*/", opened) == std::string_view::npos;
  return in_block || trimmed(before.substr(before.rfind('\n') + 1)).starts_with("--");
}

class TemplateFiller {
 public:
  // `within` lists the shared files that include the text.
  TemplateFiller(std::string_view text, const TernData& data, std::set<std::string> within)
      : text_(text), data_(data), within_(std::move(within)) {}

  FilledText fill() {
    for (auto at = text_.find("{{"); at != std::string_view::npos; at = text_.find("{{", done_)) {
      write(text_.substr(done_, at - done_));
      const std::size_t end = text_.find("}}", at);
      auto filled = end == std::string_view::npos ? std::unexpected("never ends") : fill_action(at, end);
      if (filled) continue;
      // tern would fail on an error in a comment too, but nothing in it runs.
      if (!in_comment(text_, at)) return unfilled(at, std::move(filled.error()));
      write("{{");
      done_ = at + 2;
    }
    if (!open_.empty()) return unfilled(open_.back().at, "has no {{ end }}; add it after the conditional statements");
    write(text_.substr(done_));
    return std::move(filled_);
  }

 private:
  enum class Branch : std::uint8_t { kWritten, kNotFound, kPassed };
  struct If {
    std::size_t at = 0;
    Branch branch = Branch::kNotFound;
  };

  [[nodiscard]] bool is_writing() const { return open_.empty() || open_.back().branch == Branch::kWritten; }

  void write(std::string_view text) {
    if (is_writing()) filled_ += text;
  }

  [[nodiscard]] std::unexpected<Unfilled> unfilled(std::size_t at, std::string why) const {
    const std::size_t size = std::min({text_.find("}}", at), text_.size() - 2, at + 58}) + 2 - at;
    return std::unexpected(Unfilled{at, std::string(text_.substr(at, size)), std::move(why)});
  }

  std::expected<void, std::string> fill_action(std::size_t at, std::size_t end) {
    std::string_view inside = text_.substr(at + 2, end - at - 2);
    const bool left = inside.size() > 1 && inside.front() == '-' && kTemplateBlanks.contains(inside[1]);
    const bool right = inside.size() > 1 && inside.back() == '-' && kTemplateBlanks.contains(inside[inside.size() - 2]);
    inside = inside.substr(left ? 1 : 0, inside.size() - (left ? 1 : 0) - (right ? 1 : 0));
    const bool was_writing = is_writing();
    const auto value = SYZYGY_TRY(evaluate({inside, data_}, at));
    if (left && was_writing) filled_.resize(filled_.find_last_not_of(kTemplateBlanks) + 1);
    write(value);
    done_ = right ? std::min(text_.find_first_not_of(kTemplateBlanks, end + 2), text_.size()) : end + 2;
    return {};
  }

  Evaluated evaluate(TemplateAction action, std::size_t at) {
    if (action.is_comment()) return "";
    if (action.accept("if")) return begin_if(action, at);
    if (!open_.empty() && action.accept("else")) return next_branch(action);
    if (!open_.empty() && action.accept("end")) {
      open_.pop_back();
      return "";
    }
    // These would take the next {{ end }}.
    if (action.accept("range") || action.accept("with") || action.accept("define") || action.accept("block"))
      return std::unexpected(kOnlyTern);
    if (!is_writing()) return "";
    if (action.accept("template")) return include(action, at);
    auto value = action.value();
    return !value || action.at_end() ? value : std::unexpected(kOnlyTern);
  }

  Evaluated begin_if(TemplateAction& action, std::size_t at) {
    // Stored histories hold the checksum of the text in which this stays in its comment, unevaluated.
    if (in_comment(text_, at)) return std::unexpected(kOnlyTern);
    open_.push_back({at, is_writing() ? Branch::kNotFound : Branch::kPassed});
    return choose(action);
  }

  Evaluated next_branch(TemplateAction& action) {
    Branch& branch = open_.back().branch;
    if (branch == Branch::kWritten) branch = Branch::kPassed;
    if (action.accept("if")) return choose(action);
    if (!action.at_end()) return std::unexpected(kOnlyTern);
    if (branch == Branch::kNotFound) branch = Branch::kWritten;
    return "";
  }

  Evaluated choose(TemplateAction& action) {
    if (open_.back().branch != Branch::kNotFound) return "";
    auto holds = SYZYGY_TRY(action.condition());
    if (!action.at_end()) return std::unexpected(kOnlyTern);
    if (!holds.empty()) open_.back().branch = Branch::kWritten;
    return "";
  }

  Evaluated include(TemplateAction& action, std::size_t at) const {
    const auto name = action.quoted();
    const bool passes_data = action.accept(".");
    if (!name || !action.at_end() || (!passes_data && in_comment(text_, at))) return std::unexpected(kOnlyTern);
    if (within_.contains(*name))
      return std::unexpected("names a file that includes itself; remove the circular include");
    auto shared = SYZYGY_TRY(look_up_in(
        data_.shared, *name, "names a file that no folder of the directory has; add the file, or correct its path"));
    auto inner = within_;
    inner.insert(*name);
    std::optional<TernData> without_values;
    if (!passes_data && shared.contains("{{")) without_values = TernData{{}, data_.shared, data_.environment};
    auto filled = TemplateFiller(shared, without_values ? *without_values : data_, std::move(inner)).fill();
    if (!filled) return std::unexpected("holds " + filled.error().what + ", which " + filled.error().why);
    return std::move(*filled);
  }

  std::string_view text_;
  const TernData& data_;
  std::set<std::string> within_;
  std::string filled_;
  std::size_t done_ = 0;  // of `text_`
  std::vector<If> open_;
};

}  // namespace

FilledText fill_tern(std::string_view text, const TernData& data) { return TemplateFiller(text, data, {}).fill(); }

}  // namespace syzygy::migration
