#include "migration/source/steps_folding.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "base/text.h"

namespace syzygy::migration::steps_grammar {
namespace {

using LineSpan = std::span<const std::string>;

constexpr std::string_view kBlockEnd = "$syzygy$";
constexpr std::string_view kFunctionTag = "$syzygy_function$";
constexpr std::size_t kShortFunctionLines = 4;  // such a body stays in its place

// ---- texts that differ only in some words, such as the names of a table and a column

bool is_word_byte(char c) {
  return (to_lower(c) >= 'a' && to_lower(c) <= 'z') || (c >= '0' && c <= '9') || c == '_' || (c & 0x80) != 0;
}

bool is_placeholder(std::string_view text) {
  return text.size() == 3 && text[0] == '{' && text[1] >= '1' && text[1] <= '9' && text[2] == '}';
}

struct Wording {
  std::vector<std::string> gaps;  // before each word, and after the last
  std::vector<std::string> words;
};

Wording wording_of(LineSpan lines) {
  const std::string text = join_text(lines, "\n") + "\n";
  Wording wording{{""}, {}};
  for (std::string_view rest = text; !rest.empty();) {
    const std::size_t size =
        is_placeholder(rest.substr(0, 3))
            ? 3
            : static_cast<std::size_t>(std::ranges::find_if_not(rest, is_word_byte) - rest.begin());
    if (size == 0) {
      wording.gaps.back().push_back(rest.front());
    } else {
      wording.words.emplace_back(rest.substr(0, size));
      wording.gaps.emplace_back();
    }
    rest.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return wording;
}

// Texts with the same gaps, which one definition can stand for.
class Family {
 public:
  explicit Family(Wording first) : members_{std::move(first)}, variables_(variables()) {}

  // False if the definition would need too many words.
  bool add(const Wording& wording) {
    if (wording.gaps != members_.front().gaps) return false;
    members_.push_back(wording);
    std::vector<Column> needed = variables();
    if (needed.size() > kWordsMax) {
      members_.pop_back();
      return false;
    }
    variables_ = std::move(needed);
    return true;
  }

  [[nodiscard]] std::size_t size() const { return members_.size(); }

  [[nodiscard]] std::vector<std::string> words_for(std::size_t member) const {
    std::vector<std::string> words;
    for (const Column& variable : variables_) words.push_back(variable[member]);
    return words;
  }

  [[nodiscard]] Lines definition() const {
    const Wording& first = members_.front();
    std::string text = first.gaps.front();
    for (std::size_t i = 0; i < first.words.size(); ++i) {
      const auto variable = std::ranges::find(variables_, column(i));
      text +=
          variable == variables_.end() ? first.words[i] : "{" + std::to_string(variable - variables_.begin() + 1) + "}";
      text += first.gaps[i + 1];
    }
    Lines lines;
    for (std::size_t at = 0; at < text.size(); at += lines.back().size() + 1)
      lines.push_back(text.substr(at, text.find('\n', at) - at));
    if (trim(lines.back()).empty()) lines.back().insert(0, "@@");
    return lines;
  }

 private:
  using Column = std::vector<std::string>;  // the word that each member has in one place

  [[nodiscard]] Column column(std::size_t place) const {
    Column words;
    for (const Wording& member : members_) words.push_back(member.words[place]);
    return words;
  }

  [[nodiscard]] std::vector<Column> variables() const {
    std::vector<Column> found;
    for (std::size_t i = 0; i < members_.front().words.size(); ++i) {
      const auto agrees = [&](const Wording& member) { return member.words[i] == members_.front().words[i]; };
      // A placeholder of the enclosing definition must be passed on.
      if (std::ranges::all_of(members_, agrees) && !is_placeholder(members_.front().words[i])) continue;
      if (Column words = column(i); std::ranges::count(found, words) == 0) found.push_back(std::move(words));
    }
    return found;
  }

  std::vector<Wording> members_;
  std::vector<Column> variables_;
};

// Lines that can move to a definition.
struct Run {
  std::size_t begin = 0;
  std::size_t end = 0;
  std::string name;  // of the definition, without its number
  std::string remark = {};
};

using RunFinder = std::vector<Run> (*)(const Lines&);

// Moves the runs of which there are at least `alike` to definitions, and returns those.
std::vector<Section> move_runs(std::span<Section> sections, RunFinder runs_in, std::size_t alike) {
  struct Use {
    Lines* lines;
    Run run;
    std::size_t family;
    std::size_t member;
  };
  std::vector<Family> families;
  std::vector<Use> uses;
  for (Section& section : sections) {
    for (const Run& run : runs_in(section.lines)) {
      const Wording wording = wording_of(LineSpan(section.lines).subspan(run.begin, run.end - run.begin));
      std::size_t family = 0;
      while (family < families.size() && !families[family].add(wording)) ++family;
      if (family == families.size()) families.emplace_back(wording);
      uses.push_back({&section.lines, run, family, families[family].size() - 1});
    }
  }
  std::erase_if(uses, [&](const Use& use) { return families[use.family].size() < alike; });

  std::vector<Section> definitions;
  std::vector<std::string> names(families.size());
  std::map<std::string, std::size_t> counts;
  for (const Use& use : uses) {
    if (use.member > 0) continue;
    names[use.family] = use.run.name + "_" + std::to_string(++counts[use.run.name]);
    definitions.push_back({{"define", {names[use.family]}}, families[use.family].definition()});
  }
  for (std::size_t i = uses.size(); i-- > 0;) {
    const Use& use = uses[i];
    Directive include{"include", families[use.family].words_for(use.member), {}, use.run.remark};
    include.words.insert(include.words.begin(), names[use.family]);
    const auto begin = use.lines->begin() + static_cast<std::ptrdiff_t>(use.run.begin);
    *begin = "@" + text_of(include);
    use.lines->erase(begin + 1, use.lines->begin() + static_cast<std::ptrdiff_t>(use.run.end));
  }
  return definitions;
}

// ---- what moves

// The text from `lead` to the next of the `ends`; empty if the line lacks `lead`.
std::string_view text_after(std::string_view line, std::string_view lead, std::string_view ends) {
  const std::size_t at = line.find(lead);
  if (at == std::string_view::npos) return {};
  line.remove_prefix(at + lead.size());
  return line.substr(0, line.find_first_of(ends));
}

// Tells the reader what the lines can do: the first error that they raise, and the commands that they compose.
Run run_of_block(const Lines& lines, std::size_t begin, std::size_t end) {
  std::string error;
  std::vector<std::string> commands;
  for (const std::string& line : LineSpan(lines).subspan(begin, end - begin)) {
    if (error.empty()) error = text_after(line, "RAISE EXCEPTION '%: %', '", "'");
    if (error.empty()) error = text_after(line, "RAISE EXCEPTION '", "'");
    const std::string command(trim(text_after(line, "EXECUTE format('", "%'(")));
    if (!command.empty() && command != "SELECT format" && std::ranges::count(commands, command) == 0)
      commands.push_back(command);
  }
  std::string remark = error.empty() ? "" : "may fail with \"" + error + "\"";
  if (!commands.empty()) append_item(remark, "; ", "may run " + join_text(commands, ", "));
  const bool only_ends = std::ranges::all_of(LineSpan(lines).subspan(begin, end - begin), [](const std::string& line) {
    return line.starts_with("END") || line.starts_with(kBlockEnd);
  });
  return {begin, end, !error.empty() ? "guard" : only_ends ? "end" : "catalog", sanitize_line(remark)};
}

// As guarded_block() begins it, or the block that copies privileges.
bool begins_guarded_block(LineSpan lines) {
  return lines.size() > 2 && lines[0] == "DO $syzygy$" && lines[1] == "DECLARE" &&
         (lines[2] == "  problem text;" || lines[2] == "  given record;");
}

// In such a block, the statements that it exists for are the other lines that are not indented.
bool is_scaffolding(std::string_view line) {
  constexpr std::array<std::string_view, 8> kLeads = {" ", "--", "DO ", "DECLARE", "BEGIN", "IF ", "END", kBlockEnd};
  return line.empty() || std::ranges::any_of(kLeads, [&](std::string_view lead) { return line.starts_with(lead); });
}

// Returns the line after the statement that begins at `at`.
std::size_t pass_statement(const Lines& lines, std::size_t at, std::vector<Run>& runs) {
  if (lines[at].ends_with(" AS " + std::string(kFunctionTag))) {
    const std::size_t body = ++at;
    while (at < lines.size() && !lines[at].starts_with(kFunctionTag) && !lines[at].starts_with('@')) ++at;
    if (at - body > kShortFunctionLines) runs.push_back({body, at, "function"});
  }
  while (at < lines.size() && !lines[at].ends_with(';')) ++at;
  return std::min(at + 1, lines.size());
}

// Returns the line after the block that begins at `at`.
std::size_t pass_block(const Lines& lines, std::size_t at, std::vector<Run>& runs) {
  for (bool has_ended = false; at < lines.size() && !has_ended;) {
    const std::size_t begin = at;
    while (at < lines.size() && !has_ended && is_scaffolding(lines[at])) has_ended = lines[at++].starts_with(kBlockEnd);
    if (at - begin > 1) runs.push_back(run_of_block(lines, begin, at));
    if (at < lines.size() && !has_ended) at = pass_statement(lines, at, runs);
  }
  return at;
}

std::vector<Run> guards_in(const Lines& lines) {
  std::vector<Run> runs;
  for (std::size_t at = 0; at < lines.size();) {
    if (begins_guarded_block(LineSpan(lines).subspan(at))) {
      at = pass_block(lines, at, runs);
    } else {
      at = lines[at].ends_with(kFunctionTag) ? pass_statement(lines, at, runs) : at + 1;
    }
  }
  return runs;
}

// A guard is a union of queries, each of which finds one problem. Different guards have many of them in common.
std::vector<Run> checks_in(const Lines& lines) {
  const auto indent = [&](std::size_t at) { return std::min(lines[at].find_first_not_of(' '), lines[at].size()); };
  std::vector<Run> runs;
  for (std::size_t at = 0; at < lines.size();) {
    const std::size_t begin = at++;
    const bool is_check = lines[begin].starts_with("    SELECT ") || lines[begin].starts_with("    UNION ALL SELECT ");
    if (!is_check && !lines[begin].starts_with("  WITH RECURSIVE ")) continue;
    while (at < lines.size() && indent(at) > indent(begin)) ++at;
    runs.push_back({begin, at, is_check ? "check" : "tables"});
  }
  return runs;
}

}  // namespace

Document folded(Document document) {
  std::vector<Section>& sections = document.sections;
  const auto is_definition = [](const Section& section) { return section.marker.name == "define"; };
  const auto hints = std::ranges::find_if(sections, is_definition);
  std::vector<Section> guards = move_runs({sections.begin(), hints}, guards_in, 1);
  const std::vector<Section> checks = move_runs(guards, checks_in, 2);
  sections.insert(sections.end(), guards.begin(), guards.end());
  sections.insert(sections.end(), checks.begin(), checks.end());
  return document;
}

}  // namespace syzygy::migration::steps_grammar
