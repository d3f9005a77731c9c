#include "db/postgres/reading.h"

#include <charconv>
#include <iterator>
#include <utility>

namespace syzygy::db::reading {
namespace {

constexpr std::size_t kDepthMax = 8;
constexpr migration::JsonValue kNull{};

}  // namespace

migration::JsonTree parse(std::string_view text) {
  auto tree = migration::JsonTree::read(text, kDepthMax);
  return tree ? std::move(*tree) : migration::JsonTree{};
}

const migration::JsonValue& member(const migration::JsonValue& object, std::string_view key) {
  const migration::JsonValue* found = object.find(key);
  return found == nullptr ? kNull : *found;
}

const migration::JsonValue& element(const migration::JsonValue& array, std::size_t index) {
  return index < array.size() ? *std::next(array.begin(), static_cast<std::ptrdiff_t>(index)) : kNull;
}

std::uint64_t number(const migration::JsonValue& value) {
  const std::string_view digits = value.text();
  std::uint64_t parsed = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), parsed);
  return parsed;
}

}  // namespace syzygy::db::reading
