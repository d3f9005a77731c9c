#include "dropped/definitions.h"

#include <fmt/format.h>

#include "base/escaping.h"
#include "base/join.h"
#include "db/quote.h"

namespace syzygy::dropped {
namespace {

using migration::sql_name;

void add_grants(const std::vector<KeptGrant>& grants, const std::string& object, StatementGroups& groups) {
  for (const KeptGrant& grant : grants) {
    groups.push_back({fmt::format("GRANT {} {} TO {}{}", grant.privilege, object, grant.role,
                                  grant.grantable ? " WITH GRANT OPTION" : "")});
  }
}

// `name` is an SQL expression.
Statements with_position(Statements statements, const KeptSequence& sequence, const std::string& name) {
  if (!sequence.last_value.empty())
    statements.push_back(fmt::format("SELECT setval({}, {})", name, db::quoted_literal(sequence.last_value)));
  return statements;
}

void add_sequence(const KeptColumn& column, const KeptSequence& sequence, const ColumnPlace& place,
                  StatementGroups& groups) {
  const std::string name = sql_name(place.name);
  if (!column.identity.empty()) {
    groups.push_back(with_position({fmt::format("ALTER TABLE {} ALTER COLUMN {} ADD GENERATED {} AS IDENTITY ({})",
                                                place.table, name, column.identity, sequence.options)},
                                   sequence,
                                   fmt::format("pg_get_serial_sequence({}, {})", db::quoted_literal(place.table),
                                               db::quoted_literal(place.name))));
  } else if (!place.has_sequence) {
    groups.push_back(
        with_position({fmt::format("CREATE SEQUENCE {} AS {} {}", sequence.name, sequence.type, sequence.options),
                       fmt::format("ALTER SEQUENCE {} OWNER TO {}", sequence.name, place.owner),
                       fmt::format("ALTER SEQUENCE {} OWNED BY {}.{}", sequence.name, place.table, name)},
                      sequence, db::quoted_literal(sequence.name)));
    add_grants(sequence.grants, "ON SEQUENCE " + sequence.name, groups);
  }
}

}  // namespace

std::string script_of(const Statements& statements) {
  return join_text(statements, "", [](const std::string& one) { return "\n  " + sanitize_text(one) + ";"; });
}

StatementGroups column_attributes(const KeptColumn& column, const ColumnPlace& place) {
  const std::string name = sql_name(place.name);
  StatementGroups groups;
  if (column.sequence) add_sequence(column, *column.sequence, place, groups);
  if (!column.default_value.empty())
    groups.push_back(
        {fmt::format("ALTER TABLE {} ALTER COLUMN {} SET DEFAULT {}", place.table, name, column.default_value)});
  add_grants(column.grants, "(" + name + ") ON " + place.table, groups);
  if (!column.comment.empty())
    groups.push_back(
        {fmt::format("COMMENT ON COLUMN {}.{} IS {}", place.table, name, db::quoted_literal(column.comment))});
  return groups;
}

StatementGroups grant_statements(const std::vector<KeptGrant>& grants, const std::string& object) {
  StatementGroups groups;
  add_grants(grants, object, groups);
  return groups;
}

std::string table_comment(const Copy& copy, const std::string& table) {
  return "COMMENT ON TABLE " + table + " IS " + db::quoted_literal(copy.comment);
}

std::string create_index(const KeptDefinition& index, const std::string& table, std::string_view how) {
  return fmt::format("CREATE {}INDEX {}{}ON {} {}", index.is_unique ? "UNIQUE " : "", how,
                     index.name.empty() ? "" : sql_name(index.name) + " ", table, index.text);
}

Statements view_statements(const KeptView& view, const std::string& default_grantees) {
  Statements statements{fmt::format("CREATE {} {} {}", view.kind, view.name, view.text)};
  if (!default_grantees.empty()) statements.push_back("REVOKE ALL ON " + view.name + " FROM " + default_grantees);
  statements.push_back(fmt::format("ALTER {} {} OWNER TO {}", view.kind, view.name, view.owner));
  for (const Statements& grant : grant_statements(view.grants, "ON " + view.name)) statements.push_back(grant.front());
  return statements;
}

}  // namespace syzygy::dropped
