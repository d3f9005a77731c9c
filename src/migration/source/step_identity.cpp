#include "migration/source/step_identity.h"

#include <charconv>

#include "base/sha256.h"
#include "base/step_order.h"

namespace syzygy::migration {
namespace {

// The fields of a step's checksum, in their order.
constexpr std::size_t kStepTextDigits = 32;
constexpr std::size_t kStepSourceDigits = 16;
constexpr std::string_view kStepTag = "57e957e957";
constexpr std::size_t kStepNumberDigits = 3;  // twice

constexpr std::size_t kStepTagAt = kStepTextDigits + kStepSourceDigits;
constexpr std::size_t kStepNumberAt = kStepTagAt + kStepTag.size();

std::string padded_step_number(std::size_t number) {
  const std::string digits = std::string(kStepNumberDigits, '0') + std::to_string(number);
  return digits.substr(digits.size() - kStepNumberDigits);
}

std::size_t step_number_at(std::string_view content, std::size_t at) {
  std::size_t number = 0;
  std::from_chars(content.data() + at, content.data() + at + kStepNumberDigits, number);
  return number;
}

}  // namespace

StepId step_id(const StepId& migration, std::size_t number) {
  return number == 1 ? migration : StepId{migration.value + std::string(kStepInfix) + std::to_string(number)};
}

bool is_later_step(const StepId& id) {
  const std::size_t digits = id.value.find_last_not_of("0123456789") + 1;
  return digits < id.value.size() && std::string_view(id.value).substr(0, digits).ends_with(kStepInfix);
}

StepId migration_id(const StepId& step) {
  return is_later_step(step) ? StepId{step.value.substr(0, step.value.rfind(kStepInfix))} : step;
}

bool belongs_to(const StepId& step, const StepId& id) { return same_id(step, id) || same_id(migration_id(step), id); }

std::string step_checksum(std::string_view text, const StepChecksum& step) {
  return sha256_hex(text).substr(0, kStepTextDigits) + step.source.substr(0, kStepSourceDigits) +
         std::string(kStepTag) + padded_step_number(step.number) + padded_step_number(step.count);
}

std::optional<StepChecksum> read_step_checksum(std::string_view content) {
  if (content.size() != kStepNumberAt + 2 * kStepNumberDigits || !content.substr(kStepTagAt).starts_with(kStepTag))
    return std::nullopt;
  return StepChecksum{std::string(content.substr(kStepTextDigits, kStepSourceDigits)),
                      step_number_at(content, kStepNumberAt),
                      step_number_at(content, kStepNumberAt + kStepNumberDigits)};
}

bool is_step_of(std::string_view content, std::string_view original) {
  const auto step = read_step_checksum(content);
  return step && original.starts_with(step->source);
}

}  // namespace syzygy::migration
