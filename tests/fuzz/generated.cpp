// The readers of SQL that split generates, and the analysis of the expressions in it.
#include <string_view>

#include "migration/rewrite/sql/conversion.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/generated/child_fill.h"
#include "migration/sql/generated/guarded_fills.h"
#include "migration/sql/generated/legacy_swap.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/generated/validation.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

SYZYGY_FUZZ_TARGET(generated_sql) {
  if (const auto captures = migration::match_sql(input, "{left} = {right}")) {
    for (const auto& [name, text] : *captures)
      require(!text.empty() && input.contains(text), "a capture is input text");
  }
  if (const auto backfill = migration::read_backfill(input)) {
    require(backfill->pages > 0, "a backfill makes progress");
    require(input.contains(backfill->set) && input.contains(backfill->where), "a backfill runs the file's own SQL");
  }
  const migration::Backfill touch{.table = "parent", .set = "a = a", .where = std::string(input)};
  if (const auto insert = migration::child_insert(touch, input))
    require(insert->after.starts_with(" FOR SHARE"), "an INSERT of children locks their parents");
  require(migration::guarded_fills_in(input).size() <= input.size(), "each guarded fill is part of the input");
  if (const auto validation = migration::read_validation(input)) {
    require(input.contains(validation->check), "a validation checks the file's own condition");
  }
  if (const auto statements = migration::split_statements(migration::Dialect::kPostgres, input, "")) {
    const auto swap = migration::read_legacy_swap(*statements, 0);
    require(!swap || (input.contains(swap->original) && input.contains(swap->copy)), "a swap names the file's columns");
  }
  const migration::Conversion conversion = migration::analyze_conversion(migration::Schema(), {}, input, "text");
  require(!(conversion.varies || conversion.has_subquery) || !conversion.problem.empty(),
          "a conversion that depends on more than the row is refused");
}

}  // namespace
}  // namespace syzygy::fuzz
