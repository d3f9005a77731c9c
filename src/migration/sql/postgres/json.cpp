#include "migration/sql/postgres/json.h"

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <charconv>
#include <limits>
#include <utility>

namespace syzygy::migration {

// The handler for Boost.JSON's event parser: appends each value to the array, and its key and text to `strings`.
class JsonReader {
  using Error = boost::system::error_code;
  using Kind = JsonValue::Kind;
  using Text = boost::json::string_view;

 public:
  static constexpr std::size_t max_object_size = std::numeric_limits<std::uint32_t>::max();
  static constexpr std::size_t max_array_size = std::numeric_limits<std::uint32_t>::max();
  static constexpr std::size_t max_string_size = std::numeric_limits<std::uint32_t>::max();
  static constexpr std::size_t max_key_size = std::numeric_limits<std::uint16_t>::max();

  // REQUIRES: `strings` has as many bytes as the document.
  JsonReader(char* strings, std::vector<JsonValue>& values) : begun_(strings), end_(strings), values_(values) {}

  bool on_object_begin(Error&) { return open(Kind::kObject); }
  bool on_array_begin(Error&) { return open(Kind::kArray); }
  bool on_object_end(std::size_t size, Error&) { return close(size); }
  bool on_array_end(std::size_t size, Error&) { return close(size); }

  bool on_key_part(Text part, std::size_t, Error&) { return append(part); }
  bool on_string_part(Text part, std::size_t, Error&) { return append(part); }
  bool on_number_part(Text part, Error&) { return append(part); }
  bool on_key(Text last, std::size_t, Error&) {
    key_ = finish(last);
    return true;
  }
  bool on_string(Text last, std::size_t, Error&) { return add(Kind::kString, finish(last)); }
  bool on_int64(std::int64_t, Text last, Error&) { return add(Kind::kNumber, finish(last)); }
  bool on_uint64(std::uint64_t, Text last, Error&) { return add(Kind::kNumber, finish(last)); }
  bool on_double(double, Text last, Error&) { return add(Kind::kNumber, finish(last)); }
  bool on_bool(bool value, Error&) { return add(Kind::kBool, value ? "true" : "false"); }
  bool on_null(Error&) { return add(Kind::kNull, "null"); }

  static bool on_document_begin(Error&) { return true; }
  static bool on_document_end(Error&) { return true; }
  static bool on_comment_part(Text, Error&) { return true; }
  static bool on_comment(Text, Error&) { return true; }

 private:
  bool append(Text part) {
    end_ = std::copy(part.begin(), part.end(), end_);
    return true;
  }

  std::string_view finish(Text last) {
    append(last);
    return {std::exchange(begun_, end_), end_};
  }

  bool add(Kind kind, std::string_view text) {
    if (!values_.empty()) values_[parent_].last_ = offset_from_parent();
    JsonValue& value = values_.emplace_back();
    value.kind_ = kind;
    value.key_ = key_.data();
    value.key_size_ = static_cast<std::uint16_t>(key_.size());
    value.text_ = text.data();
    value.size_ = static_cast<std::uint32_t>(text.size());
    key_ = {};
    return true;
  }

  // Until a container is closed, its span holds its offset from its parent.
  bool open(Kind kind) {
    const std::uint32_t offset = offset_from_parent();
    add(kind, {});
    values_.back().span_ = offset;
    parent_ += offset;
    return true;
  }

  bool close(std::size_t size) {
    JsonValue& container = values_[parent_];
    container.size_ = static_cast<std::uint32_t>(size);
    const std::uint32_t span = offset_from_parent();
    parent_ -= std::exchange(container.span_, span);
    return true;
  }

  // Of the next value.
  [[nodiscard]] std::uint32_t offset_from_parent() const {
    return static_cast<std::uint32_t>(values_.size() - parent_);
  }

  char* begun_;  // the key, string or number that is being read
  char* end_;
  std::vector<JsonValue>& values_;
  std::size_t parent_ = 0;  // the innermost open container
  std::string_view key_;    // of the next value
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
  if (text.empty() || text.size() > std::numeric_limits<std::uint32_t>::max()) return std::unexpected(Refusal::kNoJson);
  constexpr std::size_t kBytesOfValue = 12;  // typical for the output of PostgreSQL's parser
  JsonTree tree;
  tree.room_.reset((kept() ? std::move(kept()) : std::make_unique<Room>()).release());
  auto& [strings, values] = *tree.room_;
  strings.resize(text.size());  // decoding never makes them longer
  values.clear();
  values.reserve(text.size() / kBytesOfValue + 1);

  boost::json::parse_options options;
  options.max_depth = depth_max;
  options.allow_invalid_utf8 = true;  // PostgreSQL's parser passes such bytes through
  boost::json::basic_parser<JsonReader> parser(options, strings.data(), values);
  boost::system::error_code error;
  const std::size_t parsed = parser.write_some(false, text.data(), text.size(), error);
  if (error == boost::json::error::too_deep) return std::unexpected(Refusal::kTooDeep);
  if (error || parsed != text.size()) return std::unexpected(Refusal::kNoJson);
  tree.root_ = values.data();
  return tree;
}

const JsonValue& JsonTree::root() const {
  static const JsonValue kNull;
  return root_ == nullptr ? kNull : *root_;
}

}  // namespace syzygy::migration
