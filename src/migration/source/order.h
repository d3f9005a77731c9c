// order.h - the order and identity of a directory's migrations.
//
// A directory is in its tool's order, which need not be the order of the ids: Diesel runs 202510010800000000 before
// 20251002080000. Ask DirectoryOrder, not compare_ids(), which of two migrations comes first. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/source/source.h"

namespace syzygy::migration {

bool has_number(const StepId& id);

// Orders two versions without a directory. As compare_ids(), except that under `text_order` (Migration::text_order)
// dates of different widths compare as text.
std::weak_ordering compare_versions(std::string_view a, std::string_view b, bool text_order);

// JavaScript's localeCompare() for ASCII: punctuation, digits, letters, and lowercase first among equals. Other bytes
// follow in byte order. `natural` skips punctuation, and compares runs of digits by value.
std::weak_ordering compare_as_javascript(std::string_view a, std::string_view b, bool natural);

struct IdOrder {
  bool operator()(const StepId& a, const StepId& b) const { return compare_ids(a.value, b.value) < 0; }
};

// An index of a directory. Each call takes logarithmic time. The migrations must outlive it, with unchanged ids.
class DirectoryOrder {
 public:
  explicit DirectoryOrder(const std::vector<Migration>& migrations);

  // nullptr if the directory has no such migration.
  [[nodiscard]] const Migration* find(const StepId& id) const;
  // Whether `a` runs before `b`. An id that the directory lacks follows the last migration with a lower version.
  [[nodiscard]] bool precedes(const StepId& a, const StepId& b) const;

 private:
  [[nodiscard]] std::size_t rank(const StepId& id) const;

  const std::vector<Migration>& migrations_;
  bool text_order_;
  std::map<StepId, std::size_t, IdOrder> positions_;
  // By version: the id, and the highest position of it and all lower versions.
  std::vector<std::pair<std::string_view, std::size_t>> reached_;
};

// The id that no other migration can take: "20240131093000-add_email". REQUIRES: migration.number is not empty.
StepId long_id(const Migration& migration);

// An id in a history, with the checksum of its text; empty if unknown.
struct RecordedId {
  std::string_view id;
  std::string_view content;
};

// Sets the ids of the migrations that can share a number (Migration::number). Of those that do, the first has the
// number and the others their long_id(). But a migration keeps the id under which `history` has it, so that it does not
// become pending when another file with its number is added or removed. Updates `depends` too.
void assign_ids(std::vector<Migration>& migrations, const std::vector<RecordedId>& history = {});

}  // namespace syzygy::migration
