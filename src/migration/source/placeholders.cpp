#include "migration/source/placeholders.h"

#include <algorithm>
#include <charconv>

#include "base/name.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

constexpr int kDepthMax = 20;  // of ${A:-${B:-...}}

bool may_begin(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool may_follow(char c) { return may_begin(c) || c == '_' || (c >= '0' && c <= '9'); }

// One line of SQL, with a shell's notation for variables.
class LineFiller {
 public:
  LineFiller(std::string_view line, const std::map<std::string, std::string>& environment)
      : line_(line), environment_(environment) {}

  FilledText fill() { return text("", 0, true); }

 private:
  [[nodiscard]] std::string_view rest() const { return line_.substr(at_); }

  [[nodiscard]] std::unexpected<Unfilled> bad(std::size_t from, std::string why) const {
    const auto end = std::min({line_.find('}', from), line_.find_first_of(" \t'\"", from), line_.size() - 1});
    return std::unexpected(Unfilled{from, std::string(line_.substr(from, end + 1 - from)), std::move(why)});
  }

  // Reads up to one of the `stops`. If `used` is false the text is only skipped, and its variables need not be set.
  FilledText text(std::string_view stops, int depth, bool used) {
    std::string filled;
    while (at_ < line_.size() && !stops.contains(line_[at_])) {
      if (rest().starts_with("\\\\") || rest().starts_with("$(")) {
        filled += rest().substr(0, 2);
        at_ += 2;
      } else if (rest().starts_with("\\$") || rest().starts_with("$$")) {
        filled += '$';
        at_ += 2;
      } else if (line_[at_] == '$' && at_ + 1 < line_.size()) {
        auto value = variable(depth, used);
        if (!value) return value;
        filled += *value;
      } else {
        filled += line_[at_++];
      }
    }
    return filled;
  }

  std::string name() {
    const std::size_t start = at_;
    while (at_ < line_.size() && may_follow(line_[at_])) ++at_;
    return std::string(line_.substr(start, at_ - start));
  }

  FilledText variable(int depth, bool used) {
    const std::size_t start = at_++;
    if (depth > kDepthMax) return bad(start, "is nested too deeply; use fewer nested defaults");
    const bool braces = rest().starts_with('{');
    if (braces) ++at_;
    if (at_ == line_.size() || !may_begin(line_[at_])) {
      return bad(start, "names no variable; write $$ where a dollar is meant, or -- +goose ENVSUB OFF above it");
    }
    const std::string variable = name();
    const auto found = environment_.find(variable);
    const bool set = found != environment_.end();
    std::string value = set ? found->second : std::string();
    const auto not_set = [&] { return bad(start, "is not set in the environment; set " + variable); };
    if (!braces || rest().starts_with('}')) {
      if (braces) ++at_;
      if (!set && used) return not_set();
      return value;
    }
    FilledText result = value;
    if (rest().starts_with(":-") || rest().starts_with('-')) {
      const bool also_empty = rest().starts_with(':');
      at_ += also_empty ? 2 : 1;
      const bool taken = also_empty ? value.empty() : !set;
      auto other = text("}", depth + 1, used && taken);
      if (!other) return other;
      if (taken) result = std::move(*other);
    } else if (rest().starts_with('?')) {
      ++at_;
      if (auto why = text("}", depth + 1, false); !why) return why;
      if (!set && used) return not_set();
    } else if (rest().starts_with(':')) {
      ++at_;
      if (!set && used) return not_set();
      auto part = part_of(value);
      if (!part)
        return bad(
            start,
            "has no number where a part of the value is asked for; write ${NAME:OFFSET} or ${NAME:OFFSET:LENGTH}");
      result = std::move(*part);
    }
    if (!rest().starts_with('}'))
      return bad(start, "is not closed with }, or not known in this form; write ${NAME} or ${NAME:-DEFAULT}");
    ++at_;
    return result;
  }

  // The part after the colon of ${NAME:from:length}. Negative numbers count from the end.
  std::optional<std::string> part_of(const std::string& value) {
    const auto size = static_cast<std::int64_t>(value.size());
    const auto from = number();
    if (!from) return std::nullopt;
    const std::int64_t start = std::clamp(*from < 0 ? *from + size : *from, std::int64_t{0}, size);
    std::int64_t end = size;
    if (rest().starts_with(':')) {
      ++at_;
      const auto length = number();
      if (!length) return std::nullopt;
      end = std::clamp(*length < 0 ? *length + size : *length + start, start, size);
    }
    return value.substr(static_cast<std::size_t>(start), static_cast<std::size_t>(end - start));
  }

  std::optional<std::int64_t> number() {
    const auto end = std::min(line_.find_first_of(":}", at_), line_.size());
    const std::string_view digits = trimmed(line_.substr(at_, end - at_));
    std::int32_t value = 0;
    const auto [last, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
    if (error != std::errc{} || last != digits.data() + digits.size()) return std::nullopt;
    at_ = end;
    return value;
  }

  std::string_view line_;
  const std::map<std::string, std::string>& environment_;
  std::size_t at_ = 0;
};

}  // namespace

FilledText fill_flyway(std::string_view text, const FlywayPlaceholders& placeholders) {
  if (!placeholders.filled_in || placeholders.prefix.empty()) return std::string(text);
  std::string filled;
  std::size_t done = 0;
  for (auto at = text.find(placeholders.prefix); at != std::string_view::npos;
       at = text.find(placeholders.prefix, done)) {
    filled += text.substr(done, at - done);
    const std::size_t name_at = at + placeholders.prefix.size();
    const std::size_t end = text.find(placeholders.suffix, name_at);
    if (end == std::string_view::npos) {
      return std::unexpected(Unfilled{at, std::string(text.substr(at, 40)), "never ends"});
    }
    const auto value = placeholders.values.find(lower_case(text.substr(name_at, end - name_at)));
    if (value == placeholders.values.end()) {
      const std::size_t after = end + placeholders.suffix.size();
      return std::unexpected(Unfilled{at, std::string(text.substr(at, after - at)), "has no value"});
    }
    filled += value->second;
    done = end + placeholders.suffix.size();
  }
  filled += text.substr(done);
  return filled;
}

FilledText fill_goose(std::string_view text, const std::map<std::string, std::string>& environment) {
  std::string filled;
  bool on = false;
  for (const Line& line : lines_of(text)) {
    const std::string_view shown = trimmed(line.text);
    std::string words;
    if (shown.starts_with("--")) {
      words = lower_case(shown);
      std::erase_if(words, [](char c) { return c == ' ' || c == '\t' || c == '-'; });
    }
    if (words == "+gooseenvsubon") on = true;
    if (words == "+gooseenvsuboff") on = false;
    if (on && words.empty()) {
      auto one = LineFiller(line.text, environment).fill();
      if (!one) {
        one.error().offset += line.offset;
        return one;
      }
      filled += *one;
    } else {
      filled += line.text;
    }
    if (line.after() <= text.size()) filled += '\n';
  }
  return filled;
}

namespace {

constexpr std::string_view kTemplateBlanks = " \t\r\n";

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kTemplateBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kTemplateBlanks) + 1);
}

// The parts of `template "shared/v1.sql" .`: the function, the quoted argument and the rest.
struct TemplateCall {
  std::string_view function;
  std::string argument;
  std::string_view rest;
};
std::optional<TemplateCall> call_in(std::string_view action) {
  const std::size_t open = action.find_first_of("\"`");
  if (open == std::string_view::npos) return std::nullopt;
  const std::size_t close = action.find(action[open], open + 1);
  const std::string_view argument = action.substr(open + 1, std::min(close, action.size()) - open - 1);
  if (close == std::string_view::npos || argument.contains('\\')) return std::nullopt;
  return TemplateCall{without_blanks(action.substr(0, open)), std::string(argument),
                      without_blanks(action.substr(close + 1))};
}

std::expected<std::string, std::string> value_of_action(std::string_view action, const TernData& data,
                                                        const std::set<std::string>& within) {
  const auto look_up = [](const std::map<std::string, std::string>& in, const std::string& name,
                          std::string_view why) -> std::expected<std::string, std::string> {
    const auto found = in.find(name);
    if (found == in.end()) return std::unexpected(std::string(why));
    return found->second;
  };
  if (action.starts_with("/*") && action.ends_with("*/")) return "";
  if (action.starts_with('.') && action.size() > 1 && std::ranges::all_of(action.substr(1), may_follow)) {
    return look_up(data.values, std::string(action.substr(1)),
                   "has no value; write it below [data] in tern.conf, or give it with --placeholder NAME=VALUE");
  }
  const auto call = call_in(action);
  if (call && call->function.empty() && call->rest.empty()) return call->argument;
  if (call && call->function == "env" && call->rest.empty()) {
    return look_up(data.environment, call->argument,
                   "is not set in the environment; export that variable and rerun the command");
  }
  if (call && call->function == "template" && call->rest == ".") {
    if (within.contains(call->argument))
      return std::unexpected("names a file that includes itself; remove the circular include");
    auto shared = look_up(data.shared, call->argument,
                          "names a file that no folder of the directory has; add the file, or correct its path");
    if (!shared) return shared;
    auto inner = within;
    inner.insert(call->argument);
    auto filled = fill_tern(*shared, data, inner);
    if (!filled) return std::unexpected("holds " + filled.error().what + ", which " + filled.error().why);
    return *filled;
  }
  return std::unexpected(
      "only tern can evaluate; write the resulting SQL (`tern print-migrations` shows it), or let tern run under "
      "`syzygy exec`");
}

// tern would fail on an error in a comment too, but nothing in it runs.
bool in_comment(std::string_view text, std::size_t at) {
  const std::string_view before = text.substr(0, at);
  const std::size_t opened = before.rfind("/*");
  const bool in_block = opened != std::string_view::npos && before.find("*/", opened) == std::string_view::npos;
  return in_block || trimmed(before.substr(before.rfind('\n') + 1)).starts_with("--");
}

}  // namespace

FilledText fill_tern(std::string_view text, const TernData& data, const std::set<std::string>& within) {
  std::string filled;
  std::size_t done = 0;
  for (auto at = text.find("{{"); at != std::string_view::npos; at = text.find("{{", done)) {
    filled += text.substr(done, at - done);
    const std::size_t end = text.find("}}", at);
    const auto unfilled = [&](std::string why) {
      const std::size_t size = std::min({end, text.size() - 2, at + 58}) + 2 - at;
      return std::unexpected(Unfilled{at, std::string(text.substr(at, size)), std::move(why)});
    };
    if (end == std::string_view::npos && !in_comment(text, at)) return unfilled("never ends");
    if (end == std::string_view::npos) return filled + std::string(text.substr(at));
    std::string_view action = text.substr(at + 2, end - at - 2);
    const bool left = action.size() > 1 && action.front() == '-' && kTemplateBlanks.contains(action[1]);
    const bool right = action.size() > 1 && action.back() == '-' && kTemplateBlanks.contains(action[action.size() - 2]);
    action = without_blanks(action.substr(left ? 1 : 0, action.size() - (left ? 1 : 0) - (right ? 1 : 0)));
    auto value = value_of_action(action, data, within);
    if (!value && in_comment(text, at)) {
      filled += "{{";
      done = at + 2;
      continue;
    }
    if (!value) return unfilled(std::move(value.error()));
    if (left) filled.resize(filled.find_last_not_of(kTemplateBlanks) + 1);
    filled += *value;
    done = end + 2;
    if (right) done = std::min(text.find_first_not_of(kTemplateBlanks, done), text.size());
  }
  filled += text.substr(done);
  return filled;
}

std::string content_of_filled(std::string_view as_written, std::string_view as_filled) {
  if (as_written == as_filled) return std::string(as_written);
  return std::string(as_written.substr(0, as_written.size() / 2)) +
         std::string(as_filled.substr(0, as_filled.size() / 2));
}

}  // namespace syzygy::migration
