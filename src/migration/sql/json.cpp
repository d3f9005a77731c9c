#include "migration/sql/json.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>
#include <limits>

namespace syzygy {
namespace {

constexpr std::size_t kWord = sizeof(std::uint64_t);

// The first quote, backslash or NUL. REQUIRES: a whole word can be read from each character up to there.
char* end_of_run(char* at) {
  if constexpr (std::endian::native == std::endian::little) {
    constexpr std::uint64_t kOnes = ~std::uint64_t{0} / 0xFF;
    const auto noughts = [](std::uint64_t word) { return (word - kOnes) & ~word & (kOnes << 7); };
    while (true) {
      std::uint64_t word = 0;
      std::memcpy(&word, at, kWord);
      const std::uint64_t found = noughts(word) | noughts(word ^ (kOnes * '"')) | noughts(word ^ (kOnes * '\\'));
      if (found != 0) return at + std::countr_zero(found) / 8;
      at += kWord;
    }
  }
  while (*at != '"' && *at != '\\' && *at != '\0') ++at;
  return at;
}

char* write_utf8(std::uint32_t code, char* to) {
  const auto tail = [&](int shift) { *to++ = static_cast<char>(0x80 | (code >> shift & 0x3F)); };
  if (code < 0x80) {
    *to++ = static_cast<char>(code);
  } else if (code < 0x800) {
    *to++ = static_cast<char>(0xC0 | code >> 6);
    tail(0);
  } else if (code < 0x10000) {
    *to++ = static_cast<char>(0xE0 | code >> 12);
    tail(6);
    tail(0);
  } else {
    *to++ = static_cast<char>(0xF0 | code >> 18);
    tail(12);
    tail(6);
    tail(0);
  }
  return to;
}

}  // namespace

// The text ends with a NUL, which stops every loop. Escapes are decoded in place, since the result is shorter. The
// position is passed between functions instead of being a member, which the compiler would reload after each write.
class JsonReader {
 public:
  JsonReader(char* text, std::size_t size, std::size_t depth_max, std::vector<JsonValue>& values)
      : begin_(text), end_(text + size), depth_max_(depth_max), values_(values) {}

  bool all() {
    char* at = begin_;
    std::size_t depth = 0;
    std::size_t around = 0;  // the open object or array; its span temporarily points back to its parent
    std::string_view key;
    while (true) {
      at = skip_space(at);
      const std::size_t index = values_.size();
      JsonValue& made = values_.emplace_back();
      made.key_ = key.data();
      made.key_size_ = static_cast<std::uint16_t>(key.size());
      if (depth > 0) {
        JsonValue& outer = values_[around];
        ++outer.size_;
        outer.last_ = static_cast<std::uint32_t>(index - around);
      }
      bool goes_on = false;  // another value follows in the open container
      if (*at == '{' || *at == '[') {
        if (depth++ == depth_max_) {
          too_deep_ = true;
          return false;
        }
        made.kind_ = *at == '{' ? JsonValue::Kind::kObject : JsonValue::Kind::kArray;
        made.span_ = static_cast<std::uint32_t>(index - around);
        around = index;
        at = skip_space(at + 1);
        goes_on = *at != closing(made);
      } else if (at = scalar(at, made); at == nullptr) {
        return false;
      }
      while (!goes_on) {
        at = skip_space(at);
        if (depth == 0) return at == end_;
        JsonValue& outer = values_[around];
        goes_on = *at == ',';
        if (!goes_on) {
          if (*at != closing(outer)) return false;
          const std::size_t closed = around;
          around -= outer.span_;
          outer.span_ = static_cast<std::uint32_t>(values_.size() - closed);
          --depth;
        }
        ++at;
      }
      key = {};
      if (values_[around].is_object()) at = member_name(at, key);
      if (at == nullptr) return false;
    }
  }
  [[nodiscard]] bool is_too_deep() const { return too_deep_; }

 private:
  static char closing(const JsonValue& open) { return open.is_object() ? '}' : ']'; }

  static char* skip_space(char* at) {
    while (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t') ++at;
    return at;
  }

  // These return the position after what they read, or nullptr on a syntax error.
  char* member_name(char* at, std::string_view& name) const {
    at = skip_space(at);
    at = *at == '"' ? string(at, name) : nullptr;
    if (at == nullptr) return nullptr;
    at = skip_space(at);
    return *at == ':' && name.size() <= std::numeric_limits<std::uint16_t>::max() ? at + 1 : nullptr;
  }

  char* scalar(char* at, JsonValue& made) const {
    std::string_view text;
    switch (*at) {
      case '"':
        at = string(at, text);
        set(made, JsonValue::Kind::kString, text);
        return at;
      case 't':
        return word(at, "true", JsonValue::Kind::kBool, made);
      case 'f':
        return word(at, "false", JsonValue::Kind::kBool, made);
      case 'n':
        return word(at, "null", JsonValue::Kind::kNull, made);
      default:
        return number(at, made);
    }
  }

  static void set(JsonValue& made, JsonValue::Kind kind, std::string_view text) {
    made.kind_ = kind;
    made.text_ = text.data();
    made.size_ = static_cast<std::uint32_t>(text.size());
  }

  char* word(char* at, std::string_view expected, JsonValue::Kind kind, JsonValue& made) const {
    const std::string_view rest(at, static_cast<std::size_t>(end_ - at));
    if (!rest.starts_with(expected)) return nullptr;
    set(made, kind, rest.substr(0, expected.size()));
    return at + expected.size();
  }

  static char* number(char* at, JsonValue& made) {
    const char* const begin = at;
    if (*at == '-') ++at;
    const char first = *at;
    while ((*at >= '0' && *at <= '9') || *at == '.' || *at == 'e' || *at == 'E' || *at == '+' || *at == '-') ++at;
    set(made, JsonValue::Kind::kNumber, {begin, static_cast<std::size_t>(at - begin)});
    return first >= '0' && first <= '9' ? at : nullptr;
  }

  // REQUIRES: `at` points to the opening quote.
  char* string(char* at, std::string_view& text) const {
    char* const begin = ++at;
    at = end_of_run(at);
    char* to = at;
    while (*at != '"') {
      if (*at == '\\') {
        at = escape(at, to);
        if (at == nullptr) return nullptr;
      } else if (at == end_) {
        return nullptr;
      } else {
        *to++ = *at++;
      }
    }
    text = {begin, static_cast<std::size_t>(to - begin)};
    return at + 1;
  }

  // Writes the decoded character.
  char* escape(char* at, char*& to) const {
    ++at;
    const char kind = *at++;
    constexpr std::string_view kLetters = "\"\\/bfnrt";
    constexpr std::string_view kMeant = "\"\\/\b\f\n\r\t";
    if (const auto found = kLetters.find(kind); found != std::string_view::npos) {
      *to++ = kMeant[found];
      return at;
    }
    auto code = kind == 'u' ? unit(at) : std::nullopt;
    if (!code) return nullptr;
    if (*code >= 0xD800 && *code < 0xE000) {  // a surrogate
      if (*code >= 0xDC00 || at[0] != '\\' || at[1] != 'u') return nullptr;
      at += 2;
      const auto second = unit(at);
      if (!second || *second < 0xDC00 || *second >= 0xE000) return nullptr;
      code = 0x10000 + ((*code - 0xD800) << 10) + (*second - 0xDC00);
    }
    to = write_utf8(*code, to);
    return at;
  }

  std::optional<std::uint32_t> unit(char*& at) const {
    std::uint32_t code = 0;
    const char* const behind = at + std::min<std::ptrdiff_t>(4, end_ - at);
    const auto [stopped, error] = std::from_chars(at, behind, code, 16);
    if (error != std::errc() || stopped != at + 4) return std::nullopt;
    at += 4;
    return code;
  }

  char* begin_;
  char* end_;
  std::size_t depth_max_;
  std::vector<JsonValue>& values_;
  bool too_deep_ = false;
};

std::optional<std::int64_t> JsonValue::number() const {
  std::int64_t value = 0;
  if (kind_ != Kind::kNumber) return std::nullopt;
  const auto [stopped, error] = std::from_chars(text_, text_ + size_, value);
  return error == std::errc() && stopped == text_ + size_ ? std::optional(value) : std::nullopt;
}

std::unique_ptr<JsonTree::Room>& JsonTree::kept() {
  thread_local std::unique_ptr<Room> room;
  return room;
}

void JsonTree::Leave::operator()(Room* room) const {
  constexpr std::size_t kKeptMax = 1 << 14;  // values; larger trees are rare
  std::unique_ptr<Room> left(room);
  if (left->values.capacity() <= kKeptMax) kept() = std::move(left);
}

std::expected<JsonTree, JsonTree::Refusal> JsonTree::read(std::string_view text, std::size_t depth_max) {
  if (text.size() > std::numeric_limits<std::uint32_t>::max()) return std::unexpected(Refusal::kNoJson);
  constexpr std::size_t kBytesOfValue = 12;  // typical for the output of PostgreSQL's parser
  JsonTree tree;
  tree.room_.reset((kept() ? std::move(kept()) : std::make_unique<Room>()).release());
  auto& [copy, values] = *tree.room_;
  copy.assign(text.begin(), text.end());
  copy.resize(text.size() + kWord, '\0');
  values.clear();
  values.reserve(text.size() / kBytesOfValue + 1);
  JsonReader reader(copy.data(), text.size(), depth_max, values);
  if (!reader.all()) return std::unexpected(reader.is_too_deep() ? Refusal::kTooDeep : Refusal::kNoJson);
  tree.root_ = values.data();
  return tree;
}

const JsonValue& JsonTree::root() const {
  static const JsonValue kNull;
  return root_ == nullptr ? kNull : *root_;
}

}  // namespace syzygy
