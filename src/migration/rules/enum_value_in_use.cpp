#include <algorithm>

#include "migration/rules/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/lexer.h"

namespace syzygy::migration {
namespace {

void check_enum_value_in_use(const Action& action, const Subject& subject, Report& report) {
  const auto& added = subject.enum_values;
  if (added.empty() || !subject.in_transaction || action.is<op::AddEnumValue>() ||
      &action != &subject.analyses[subject.index].actions.front())
    return;
  Lexer lexer(subject.dialect, subject.statement().text);
  bool as_text = false;  // the current comparison has a cast to text, as in kind::text = 'new'
  while (const auto token = lexer.next_visible()) {
    as_text = (as_text && !token->is_any({"AND", "ELSE", "OR", "THEN", "WHERE"})) || token->is_any({"TEXT", "VARCHAR"});
    const auto value = as_text ? std::nullopt : string_value(*token);
    if (!value || std::ranges::find(added, *value) == added.end()) continue;
    report.add("uses the enum value '" + *value + "' in the transaction that adds it, which PostgreSQL refuses");
    return;
  }
}

}  // namespace

const Rule kEnumValueInUse{
    .id = "enum-value-in-use",
    .title = "A new enum value is used in the transaction that adds it",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .tables = Tables::kAny,
    .triggers = "ALTER TYPE ... ADD VALUE, followed by a use of the value in the same transaction.",
    .why = "PostgreSQL rejects a new enum value until the transaction that adds it has committed.",
    .safe = "Add the value in a separate, earlier migration.",
    .fires = {{.sql = R"sql(ALTER TYPE mood ADD VALUE 'fine';
UPDATE orders SET feeling = 'fine' WHERE id = 1)sql",
               .refused_as = "55P04"}},
    .silent = {{.sql = R"sql(ALTER TYPE mood ADD VALUE 'fine';
UPDATE orders SET feeling = 'ok' WHERE id = 1)sql"},
               {.sql = R"sql(ALTER TYPE mood ADD VALUE 'fine';
UPDATE orders SET note = NULL WHERE id = 1 AND feeling::text = 'fine')sql"},
               {.sql = R"sql(BEGIN;
ALTER TYPE mood ADD VALUE 'fine';
COMMIT;
BEGIN;
UPDATE orders SET feeling = 'fine' WHERE id = 1;
COMMIT)sql"},
               {.sql = "UPDATE orders SET feeling = 'fine' WHERE id = 1",
                .before = "ALTER TYPE mood ADD VALUE 'fine'"}},
    .check = check_enum_value_in_use,
};

}  // namespace syzygy::migration
