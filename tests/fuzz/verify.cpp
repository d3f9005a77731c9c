// What syzygy verify reads: a statement with the server's answers to it, and a plan.
#include <array>
#include <string>

#include "migration/sql/editing/conflict_target.h"
#include "migration/sql/uses/row_copies.h"
#include "target.h"
#include "verify/plan_facts.h"
#include "verify/repair.h"

namespace syzygy::fuzz {
namespace {

// Three bytes that choose the server's answers, and the statement.
SYZYGY_FUZZ_TARGET(repair) {
  constexpr std::array kStates{"42601", "42803", "42P18", "42725", "42703"};
  Choices choices(input);
  const std::size_t state = choices.byte();
  const std::size_t offset = choices.byte();
  const std::size_t succeeds_at = choices.byte();
  std::size_t attempts = 0;
  std::string last;
  const auto form = verify::repair(std::string(choices.rest()), [&](const verify::Preparable& trial) {
    last = trial.text;
    std::optional<verify::Refusal> refusal;
    if (++attempts != succeeds_at) refusal = verify::Refusal{kStates[(state + attempts / 4) % kStates.size()], "$1"};
    if (refusal && offset != 0) refusal->offset = offset * attempts % (trial.text.size() + 1);
    return refusal;
  });
  require(attempts <= verify::kRepairAttemptsMax, "the attempts are limited", input);
  require(form.has_value() == (succeeds_at != 0 && attempts >= succeeds_at), "only the server accepts a statement",
          input);
  for (const std::string& copy : migration::row_copies_in(input, "t"))
    require(copy.contains("(NULL::t)"), "a row copy has the row", input);
  if (const auto text = migration::with_constants_of_index(input, "CREATE UNIQUE INDEX i ON t (a) WHERE b = 1"))
    require(text->size() <= input.size(), "only a parameter is replaced", input);
  if (form) require(attempts == succeeds_at && form->text == last, "the result is what was prepared last", input);
}

SYZYGY_FUZZ_TARGET(plan_facts) {
  const auto facts = verify::read_plan_facts(input);
  if (!facts) return;
  for (const auto& scan : facts->scans)
    require(facts->tables.contains(scan.second.table), "a scanned table is listed", input);
  for (const auto& insert : facts->inserts) require(facts->tables.contains(insert.table), "so is a written one", input);
}

}  // namespace
}  // namespace syzygy::fuzz
