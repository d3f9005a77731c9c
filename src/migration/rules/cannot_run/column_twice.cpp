#include <functional>
#include <string_view>
#include <unordered_set>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_column_twice(const Action& action, const Subject& subject, Report& report) {
  const auto refused = [&](const Action& column) {
    report.add("adds " + part_of(column) + " twice, which PostgreSQL refuses");
  };
  if (const auto* const query = action.as<op::Query>(); query != nullptr && !query->repeated_column.empty()) {
    return report.add("names column " + query->repeated_column + " of " + describe(action.object) +
                      " twice, which PostgreSQL refuses");
  }
  if (action.is<op::CreateTable>()) {
    std::unordered_set<std::string_view> names;
    for (const Action& part : parts_of(action)) {
      if (part.is<op::AddColumn>() && !names.insert(part.part).second) return refused(part);
    }
  }
  if (!action.is<op::AddColumn>() || action.if_exists) return;
  const Actions& same = subject.analyses[subject.index].actions;
  const Action* first = subject.done.find<op::AddColumn>(action.object, action.part);
  const bool before = first != nullptr && !std::less<>()(first, same.data()) && std::less<>()(first, &action);
  if (before) refused(action);
}

}  // namespace

const Rule kColumnTwice{
    .id = "column-twice",
    .aliases = {"ban-duplicate-column-assignments"},
    .title = "One statement adds or sets a column twice",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .tables = Tables::kAny,
    .triggers =
        "CREATE TABLE, CREATE VIEW or ALTER TABLE ... ADD COLUMN with two columns of the same name; INSERT, UPDATE or "
        "MERGE with two values for one column.",
    .why =
        "PostgreSQL rejects the statement. Usually a line was copied and its name left unchanged. Unquoted names are "
        "case-insensitive.",
    .safe = "ALTER TABLE orders ADD COLUMN sent_at timestamptz, ADD COLUMN paid_at timestamptz;",
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN sent_at timestamptz, ADD COLUMN Sent_At timestamptz",
               .refused_as = "42701"},
              {.sql = "UPDATE orders SET note = 'a', note = 'b' WHERE id = 1", .refused_as = "42601"},
              {.sql = "INSERT INTO orders (id, id) VALUES (1, 2)", .refused_as = "42701"},
              {.sql = "CREATE VIEW pairs AS SELECT o.id, c.id FROM orders o, customers c", .refused_as = "42701"},
              {.sql = "CREATE TABLE parcels (id bigint PRIMARY KEY, sender text, sender text)", .refused_as = "42701"}},
    .silent = {{.sql =
                    "ALTER TABLE orders ADD COLUMN sent_at timestamptz, ADD COLUMN IF NOT EXISTS sent_at timestamptz"},
               {.sql = "ALTER TABLE orders DROP COLUMN note, ADD COLUMN note text"},
               {.sql = "CREATE VIEW pairs (a, b) AS SELECT o.id, c.id FROM orders o, customers c"},
               {.sql = R"sql(CREATE TABLE parcels (id bigint PRIMARY KEY, sender text, "Sender" text))sql"}},
    .check = check_column_twice,
};

}  // namespace syzygy::migration
