#include "migration/sql/generated/validation.h"

#include <fmt/format.h>

#include <utility>

#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kReplacement = "  ALTER TABLE {table} DROP CONSTRAINT IF EXISTS {name};\n";
constexpr std::string_view kValidationBody = R"(
DECLARE
  failure text;
BEGIN
  SET LOCAL client_min_messages = warning;
  ALTER TABLE {table} DROP CONSTRAINT IF EXISTS {name};
  ALTER TABLE {table} ADD CONSTRAINT {name} {keyword} {check} NOT VALID;
  COMMIT;
  BEGIN
    ALTER TABLE {table} VALIDATE CONSTRAINT {name};
  EXCEPTION WHEN OTHERS OR query_canceled THEN
    failure := SQLERRM;
  END;
  IF failure IS NOT NULL THEN
    -- Left in place, the constraint would reject updates of the rows that violate it.
    ALTER TABLE {table} DROP CONSTRAINT {name};
    COMMIT;
    RAISE EXCEPTION '%', failure USING HINT = {hint};
  END IF;
END
)";

// The pattern of the block, in the form that the flags of `form` select.
std::string body_for(const Validation& form) {
  constexpr std::string_view kPlaceholder = "{keyword}";
  std::string body(kValidationBody);
  if (!form.replaces) body.erase(body.find(kReplacement), kReplacement.size());
  return body.replace(body.find(kPlaceholder), kPlaceholder.size(), form.keyword());
}

}  // namespace

std::string Validation::add() const {
  return fmt::format("ALTER TABLE {} ADD CONSTRAINT {} {} {} NOT VALID", table, name, keyword(), check);
}
std::string Validation::validate() const { return "ALTER TABLE " + table + " VALIDATE CONSTRAINT " + name; }
std::string Validation::drop() const { return "ALTER TABLE " + table + " DROP CONSTRAINT IF EXISTS " + name; }

std::string validation_sql(const Validation& validation) {
  return "DO $syzygy$" +
         fmt::format(fmt::runtime(body_for(validation)), fmt::arg("table", validation.table),
                     fmt::arg("name", validation.name), fmt::arg("check", validation.check),
                     fmt::arg("hint", "$syzygy_hint$" + validation.hint + "$syzygy_hint$")) +
         "$syzygy$";
}

std::optional<Validation> read_validation(std::string_view statement) {
  for (const auto& [is_foreign_key, replaces] : {std::pair{false, true}, {true, true}, {true, false}}) {
    const auto found = match_do_block(statement, body_for({"", "", "", "", is_foreign_key, replaces}));
    const auto hint = found ? literal_value(found->at("hint")) : std::nullopt;
    if (hint)
      return Validation{found->at("table"), found->at("name"), found->at("check"), *hint, is_foreign_key, replaces};
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
