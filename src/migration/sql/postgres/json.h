// json.h - a fast read-only JSON tree for the output of PostgreSQL's parser, of which a large directory has 100,000.
//
// Boost.JSON's event parser reads the text. Values are stored in one array in pre-order, and names and strings in one
// buffer, so a tree needs few allocations. Accepts any bytes. A value lives as long as its tree, even if the tree
// is moved.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <iterator>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace syzygy::migration {

class JsonValue {
 public:
  enum class Kind : std::uint8_t { kNull, kBool, kNumber, kString, kArray, kObject };

  // Iterates over the children of an object or array.
  class Iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = JsonValue;
    using difference_type = std::ptrdiff_t;
    using pointer = const JsonValue*;
    using reference = const JsonValue&;

    Iterator() = default;
    explicit Iterator(const JsonValue* at) : at_(at) {}
    reference operator*() const { return *at_; }
    pointer operator->() const { return at_; }
    Iterator& operator++() {
      at_ += at_->span_;
      return *this;
    }
    Iterator operator++(int) {
      const Iterator before = *this;
      ++*this;
      return before;
    }
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    const JsonValue* at_ = nullptr;
  };

  [[nodiscard]] bool is_object() const { return kind_ == Kind::kObject; }
  [[nodiscard]] bool is_array() const { return kind_ == Kind::kArray; }
  [[nodiscard]] bool is_string() const { return kind_ == Kind::kString; }
  [[nodiscard]] bool is_true() const { return kind_ == Kind::kBool && text_[0] == 't'; }
  // A string's value, or the source text of a number, true, false or null.
  [[nodiscard]] std::string_view text() const {
    return is_object() || is_array() ? std::string_view() : std::string_view(text_, size_);
  }
  [[nodiscard]] std::optional<std::int64_t> number() const;  // nullopt unless it is an integer

  // Its key in the enclosing object; empty in an array.
  [[nodiscard]] std::string_view key() const { return {key_, key_size_}; }
  [[nodiscard]] const JsonValue* find(std::string_view key) const {
    if (!is_object()) return nullptr;
    for (const JsonValue& member : *this) {
      if (member.key() == key) return &member;
    }
    return nullptr;
  }
  [[nodiscard]] bool contains(std::string_view key) const { return find(key) != nullptr; }

  [[nodiscard]] std::size_t size() const { return is_object() || is_array() ? size_ : 0; }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] Iterator begin() const { return Iterator(this + 1); }
  [[nodiscard]] Iterator end() const { return Iterator(this + span_); }
  // REQUIRES: not empty.
  [[nodiscard]] const JsonValue& front() const { return this[1]; }
  [[nodiscard]] const JsonValue& back() const { return this[last_]; }

  // Visits every descendant object in order. `visit` gets the key and the object, and returns whether to descend.
  template <class Visit>
  void walk(const Visit& visit) const {
    for (const JsonValue *value = this + 1, *const behind = this + span_; value != behind;) {
      value += value->is_object() && !visit(value->key(), *value) ? value->span_ : 1;
    }
  }

 private:
  friend class JsonReader;

  const char* key_ = nullptr;
  const char* text_ = nullptr;
  std::uint32_t size_ = 0;  // the text's length, or the number of children
  std::uint32_t span_ = 1;  // the number of values in its subtree, including itself
  std::uint32_t last_ = 0;  // the offset of its last child from itself
  std::uint16_t key_size_ = 0;
  Kind kind_ = Kind::kNull;
};

class JsonTree {
 public:
  enum class Refusal : std::uint8_t { kNoJson, kTooDeep };

  // Nesting deeper than `depth_max` gives kTooDeep.
  static std::expected<JsonTree, Refusal> read(std::string_view text, std::size_t depth_max);

  JsonTree() = default;  // its root is null
  [[nodiscard]] const JsonValue& root() const;
  // Makes one of the tree's values its root.
  void enter(const JsonValue& value) { root_ = &value; }

 private:
  struct Room {
    std::vector<char> text;
    std::vector<JsonValue> values;
  };
  struct Leave {
    void operator()(Room* room) const;
  };
  // Each thread reuses the last tree's buffers, because allocating and freeing them for every statement is slow.
  static std::unique_ptr<Room>& kept();

  std::unique_ptr<Room, Leave> room_;
  const JsonValue* root_ = nullptr;
};

}  // namespace syzygy::migration
