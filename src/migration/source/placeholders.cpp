#include "migration/source/placeholders.h"

#include <algorithm>
#include <charconv>

#include "base/text.h"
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
        auto value = SYZYGY_TRY(variable(depth, used));
        filled += value;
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
      auto other = SYZYGY_TRY(text("}", depth + 1, used && taken));
      if (taken) result = std::move(other);
    } else if (rest().starts_with('?')) {
      ++at_;
      SYZYGY_TRY(text("}", depth + 1, false));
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
    const auto value = placeholders.values.find(to_lower(text.substr(name_at, end - name_at)));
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
      words = to_lower(shown);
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

std::string content_of_filled(std::string_view as_written, std::string_view as_filled) {
  if (as_written == as_filled) return std::string(as_written);
  return std::string(as_written.substr(0, as_written.size() / 2)) +
         std::string(as_filled.substr(0, as_filled.size() / 2));
}

}  // namespace syzygy::migration
