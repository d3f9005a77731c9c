#include <algorithm>
#include <cstdint>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

enum class TypeUse : std::uint8_t { kNone, kPossible, kCertain };

// Whether the statement has values of that type. The same string may also be text, or belong to another enum.
TypeUse use_of_enum(const ObjectName& type, const Subject& subject) {
  const Analysis& analysis = subject.analyses[subject.index];
  if (analysis.actions.front().is<op::CreateEnum, op::CommentOnColumn>()) return TypeUse::kNone;
  const std::vector<std::string> words = names_in(subject.dialect, subject.statement().text);
  const auto is_used = [&](const auto& named) {
    return same_object(type_named(subject.schema.stored_as(named.second.type)), type) &&
           (analysis.actions.front().is<op::Insert>() || std::ranges::count(words, named.first) > 0);
  };
  TypeUse use = TypeUse::kNone;
  for (const ObjectName& name : analysis.names) {
    const KnownTable* table = is_relation(name.kind) ? subject.schema.table(name) : nullptr;
    if (same_object(name, type) || (table != nullptr && std::ranges::any_of(table->columns, is_used)))
      return TypeUse::kCertain;
    const bool is_defined_here =
        analysis.actions.front().is<op::CreateTable>() && name == analysis.actions.front().object;
    if (table == nullptr && !is_defined_here && name.kind != ObjectKind::kType) use = TypeUse::kPossible;
  }
  return use;
}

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
    if (!value) continue;
    for (const Action* addition : added) {
      const TypeUse use = addition->part == *value ? use_of_enum(addition->object, subject) : TypeUse::kNone;
      if (use == TypeUse::kNone) continue;
      // The value may exist already, and a newer server accepts the values of a type that is new itself.
      return report.add(Report::Entry{
          .message = "uses the enum value '" + *value + "' in the transaction that adds it, which PostgreSQL refuses",
          .assumed = use == TypeUse::kPossible || subject.is_new(addition->object) ||
                     (addition->if_exists && subject.schema.parts_of(addition->object) == nullptr)});
    }
  }
}

}  // namespace

const Rule kEnumValueInUse{
    .id = "enum-value-in-use",
    .title = "A new enum value is used in the transaction that adds it",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .ruling = {.instead = "add the value in an earlier migration", .split_flags = ""},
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
               {.sql = R"sql(ALTER TYPE mood ADD VALUE 'fine';
UPDATE orders SET note = 'fine' WHERE id = 1;
CREATE TYPE weather AS ENUM ('fine'))sql"},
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
