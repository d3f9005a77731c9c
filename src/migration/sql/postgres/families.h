// families.h - the readers of PostgreSQL statements, one file per family. Each reader is found by its node name.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/postgres/definition_text.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration::postgres {

// An analysis while its actions are collected.
struct Reading : StatementTraits {
  std::vector<Action> actions;
  SourceText source;

  // A statement in which no reader has found an action is op::AlterOther.
  Analysis finish() &&;
};

using Reader = void (*)(const JsonValue&, Reading&);
using Family = std::vector<std::pair<std::string_view, Reader>>;

Family tables();       // tables.cpp: CREATE TABLE, CREATE INDEX
Family alter_table();  // alter_table.cpp
Family definitions();  // definitions.cpp: all else that is created, dropped, renamed
Family rights();       // rights.cpp: GRANT, REVOKE, roles, policies
Family data();         // data.cpp: SELECT, INSERT, UPDATE, DELETE, COPY
Family sessions();     // sessions.cpp: transactions, SET, LOCK
Family servers();      // servers.cpp: VACUUM, REINDEX, databases, subscriptions

// A statement of any family, by its tree: {"DropStmt": {...}}.
void read_statement(const JsonValue& statement, Reading& analysis);
// Like read_postgres(), for a statement nested in `depth` bodies.
Analysis read_nested(std::string_view statement, int depth);

// bodies.cpp: a DO block gets the actions of its body, and a function stores them for its callers.
void look_into_body(const JsonValue& tree, std::string_view statement, Reading& analysis, int depth);
// names.cpp: the relations, types and functions that the statement names.
void add_names(const JsonValue& tree, Reading& analysis);
// data.cpp: the INSERTs, UPDATEs and DELETEs nested in a statement, for example in its WITH.
void add_inner_changes(const JsonValue& node, Reading& analysis);
// sessions.cpp: adds the SET that is equivalent to a set_config() call with constant arguments. Ignores other calls.
void add_setting(const JsonValue& call, Reading& analysis);
// definitions.cpp: a routine's signature, as in op::Overload; empty if the statement omits it.
std::string signature_of(const JsonValue& routine);

// Appends an action. The reference is valid until the next one is appended.
Action& add(Reading& analysis, Operation operation, ObjectName object = {});
void refused_in_transaction(StatementTraits& analysis, std::string what);

template <class Kind, ObjectKind object = ObjectKind::kNone>
void plain(const JsonValue&, Reading& analysis) {
  add(analysis, Kind{}, {object, "", ""});
}

// A reader for statements whose object name is under a single key.
template <class Kind, ObjectKind object, const char* key>
void named(const JsonValue& node, Reading& analysis) {
  add(analysis, Kind{}, {object, "", text(node, key)}).if_exists = flag(node, "if_not_exists");
}

}  // namespace syzygy::migration::postgres
