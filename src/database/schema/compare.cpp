#include "schema/compare.h"

#include <fnmatch.h>

#include <algorithm>

namespace syzygy::schema {
namespace {

// Calls `visit` for each key of either map, with the values of both; one of them may be null.
template <class Value, class Visit>
void for_each_key(const std::map<Key, Value>& left, const std::map<Key, Value>& right, const Visit& visit) {
  auto a = left.begin();
  auto b = right.begin();
  while (a != left.end() || b != right.end()) {
    const bool in_left = b == right.end() || (a != left.end() && a->first <= b->first);
    const bool in_right = !in_left || (b != right.end() && a->first == b->first);
    visit(in_left ? a->first : b->first, in_left ? &a->second : nullptr, in_right ? &b->second : nullptr);
    if (in_left) ++a;
    if (in_right) ++b;
  }
}

std::optional<std::string> copy_of(const std::string* text) {
  return text != nullptr ? std::optional(*text) : std::nullopt;
}

void compare_objects(const Key& key, const Object& expected, const Object& actual, std::vector<Difference>& found) {
  if (expected.definition != actual.definition) {
    found.push_back({key, std::nullopt, expected.definition, actual.definition});
  }
  for_each_key(expected.parts, actual.parts, [&](const Key& part, const std::string* a, const std::string* b) {
    if (a != nullptr && b != nullptr && *a == *b) return;
    if (part.kind == "grant" && (part.name == expected.owner || part.name == actual.owner)) return;
    found.push_back({key, part, copy_of(a), copy_of(b)});
  });
}

// Brackets occur in the names of functions, so they must not be special.
bool matches_pattern(const std::string& pattern, const std::string& text) {
  std::string escaped;
  for (const char c : pattern) {
    if (c == '[' || c == '?' || c == '\\') escaped += '\\';
    escaped += c;
  }
  return ::fnmatch(escaped.c_str(), text.c_str(), 0) == 0;
}

}  // namespace

std::vector<Difference> compare(const Description& expected, const Description& actual) {
  std::vector<Difference> found;
  for_each_key(expected.objects, actual.objects, [&](const Key& key, const Object* a, const Object* b) {
    if (a != nullptr && b != nullptr) {
      compare_objects(key, *a, *b, found);
    } else if (a != nullptr) {
      found.push_back({key, std::nullopt, a->definition, std::nullopt});
    } else if (b != nullptr) {
      found.push_back({key, std::nullopt, std::nullopt, b->definition});
    }
  });
  return found;
}

std::string_view change_of(const Difference& difference) {
  if (!difference.actual) return "missing";
  return difference.expected ? "changed" : "unexpected";
}

std::string subject_of(const Difference& difference) {
  return (difference.part ? to_string(*difference.part) + " on " : "") + to_string(difference.object);
}

bool is_ignored(const Difference& difference, std::span<const std::string> patterns) {
  return std::ranges::any_of(patterns, [&](const std::string& pattern) {
    return matches_pattern(pattern, subject_of(difference)) || matches_pattern(pattern, to_string(difference.object)) ||
           (difference.part && matches_pattern(pattern, to_string(*difference.part)));
  });
}

}  // namespace syzygy::schema
