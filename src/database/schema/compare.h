// compare.h - the differences between two descriptions of the same database version. Pure; takes linear time.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schema/description.h"

namespace syzygy::schema {

// At least one side is present. An object that one side lacks is one difference, whatever parts it has.
struct Difference {
  Key object;
  std::optional<Key> part;
  std::optional<std::string> expected;  // the definitions
  std::optional<std::string> actual;

  friend bool operator==(const Difference&, const Difference&) = default;
};

// In the order of the keys. A grant to a role that owns the object on either side is no difference, because an owner
// has every privilege without one.
std::vector<Difference> compare(const Description& expected, const Description& actual);

// "missing", "unexpected" or "changed".
std::string_view change_of(const Difference& difference);
// "table public.users", "index users_email on table public.users".
std::string subject_of(const Difference& difference);

// Whether a pattern matches the subject, its object or its part. In a pattern, `*` stands for any text.
bool is_ignored(const Difference& difference, std::span<const std::string> patterns);

}  // namespace syzygy::schema
