#include "migration/source/order.h"

#include <algorithm>
#include <iterator>

#include "base/text.h"
#include "migration/source/step_identity.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kDateDigits = 8;  // 20240131

bool is_decimal(char c) { return c >= '0' && c <= '9'; }
bool is_capital(char c) { return c >= 'A' && c <= 'Z'; }

bool begins_with_date(std::string_view version) {
  return version.size() >= kDateDigits && std::ranges::all_of(version.substr(0, kDateDigits), is_decimal);
}

// The primary weights of the Unicode Collation Algorithm's root order.
std::vector<std::size_t> collation_weights(std::string_view text, bool natural) {
  constexpr std::string_view kIgnorable = " _-,;:!?.'\"()[]{}@*/\\&#%";
  constexpr std::string_view kOthers = "`^+<=>|~$0123456789abcdefghijklmnopqrstuvwxyz";
  constexpr std::size_t kNumber = kIgnorable.size() + kOthers.find('0');
  std::vector<std::size_t> weights;
  while (!text.empty()) {
    const char c = to_lower(text.front());
    if (natural && is_decimal(c)) {
      std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
      text.remove_prefix(digits.size());
      digits.remove_prefix(std::min(digits.find_first_not_of('0'), digits.size()));
      weights.insert(weights.end(), {kNumber, digits.size()});
      for (const char digit : digits) weights.push_back(static_cast<std::size_t>(digit));
      continue;
    }
    text.remove_prefix(1);
    if (kIgnorable.contains(c)) {
      if (!natural) weights.push_back(kIgnorable.find(c));
    } else {
      const std::size_t rest = kOthers.contains(c) ? kOthers.find(c) : kOthers.size() + static_cast<unsigned char>(c);
      weights.push_back(kIgnorable.size() + rest);
    }
  }
  return weights;
}

std::string letter_cases(std::string_view text) {
  std::string cases;
  for (const char c : text) {
    if (is_capital(c) || (c >= 'a' && c <= 'z')) cases += is_capital(c) ? '1' : '0';
  }
  return cases;
}

using RecordedContents = std::map<StepId, std::string_view, IdOrder>;

// The migration of one number that has that number as its id; nullptr if all are recorded under their long ids.
const Migration* holder_of_number(const std::vector<Migration*>& group, const RecordedContents& recorded) {
  const auto applied = recorded.find(StepId{group.front()->number});
  const Migration* first = nullptr;
  for (const Migration* one : group) {
    if (recorded.contains(long_id(*one))) continue;
    const std::string& content = one->up.content;
    if (applied != recorded.end() && (applied->second == content || is_step_of(applied->second, content))) return one;
    if (first == nullptr) first = one;
  }
  return first;
}

}  // namespace

bool same_file(std::string_view content, std::string_view other) {
  constexpr std::size_t kSha256 = 64;  // in hexadecimal digits
  if (content.size() != kSha256 || other.size() != kSha256) return content == other;
  return content.substr(0, kSha256 / 2) == other.substr(0, kSha256 / 2);
}

const Migration* find_migration(const std::vector<Migration>& migrations, const StepId& id) {
  const auto found = std::ranges::find_if(migrations, [&](const Migration& one) { return same_id(one.id, id); });
  return found == migrations.end() ? nullptr : &*found;
}

bool has_number(const StepId& id) { return !id.value.empty() && is_decimal(id.value.front()); }

std::weak_ordering compare_versions(std::string_view a, std::string_view b, bool text_order) {
  if (!text_order) return compare_ids(a, b);
  // Without its leading zeros, a number that is not a date is lower than any date.
  const auto unpadded = [](std::string_view text) {
    return text.substr(std::min(text.find_first_not_of('0'), text.size()));
  };
  if (begins_with_date(unpadded(a)) && begins_with_date(unpadded(b))) return unpadded(a) <=> unpadded(b);
  return compare_ids(a, b);
}

std::weak_ordering compare_as_javascript(std::string_view a, std::string_view b, bool natural) {
  if (const auto order = collation_weights(a, natural) <=> collation_weights(b, natural); order != 0) return order;
  if (const auto order = letter_cases(a) <=> letter_cases(b); order != 0) return order;
  return a <=> b;
}

DirectoryOrder::DirectoryOrder(const std::vector<Migration>& migrations)
    : migrations_(migrations), text_order_(!migrations.empty() && migrations.front().text_order) {
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    positions_.emplace(migrations[i].id, i);
    reached_.emplace_back(migrations[i].id.value, i);
  }
  std::ranges::sort(reached_,
                    [&](const auto& a, const auto& b) { return compare_versions(a.first, b.first, text_order_) < 0; });
  for (std::size_t i = 1; i < reached_.size(); ++i) {
    reached_[i].second = std::max(reached_[i].second, reached_[i - 1].second);
  }
}

const Migration* DirectoryOrder::find(const StepId& id) const {
  const auto found = positions_.find(id);
  return found == positions_.end() ? nullptr : &migrations_[found->second];
}

// Odd for the directory's migrations, and even for the gaps between them.
std::size_t DirectoryOrder::rank(const StepId& id) const {
  if (const auto found = positions_.find(id); found != positions_.end()) return 2 * found->second + 1;
  const auto above = std::ranges::partition_point(
      reached_, [&](const auto& one) { return compare_versions(one.first, id.value, text_order_) < 0; });
  return above == reached_.begin() ? 0 : 2 * std::prev(above)->second + 2;
}

bool DirectoryOrder::precedes(const StepId& a, const StepId& b) const {
  const std::size_t first = rank(a);
  const std::size_t second = rank(b);
  if (first != second) return first < second;
  return first % 2 == 0 && compare_versions(a.value, b.value, text_order_) < 0;
}

StepId long_id(const Migration& migration) {
  std::string id = migration.number + "-" + migration.name;
  id.erase(id.find_last_not_of(' ') + 1);  // an id cannot end with a space
  return StepId{std::move(id)};
}

void assign_ids(std::vector<Migration>& migrations, const std::vector<RecordedId>& history) {
  std::map<StepId, std::vector<Migration*>, IdOrder> groups;
  for (Migration& migration : migrations) {
    if (!migration.number.empty()) groups[StepId{migration.number}].push_back(&migration);
  }
  if (groups.empty()) return;
  RecordedContents recorded;
  for (const RecordedId& one : history) recorded.emplace(StepId{std::string(one.id)}, one.content);
  std::map<StepId, StepId> renamed;
  for (const auto& [number, group] : groups) {
    const Migration* holder = holder_of_number(group, recorded);
    for (Migration* one : group) {
      StepId id = holder != nullptr && one == holder ? StepId{one->number} : long_id(*one);
      renamed.emplace(one->id, id);
      one->id = std::move(id);
    }
  }
  for (Migration& migration : migrations) {
    if (!migration.depends) continue;
    for (StepId& id : *migration.depends) {
      if (const auto found = renamed.find(id); found != renamed.end()) id = found->second;
    }
  }
}

}  // namespace syzygy::migration
