// tree.h - accessors for libpg_query's tree, and for its names and types. They never throw: absent nodes read as empty.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/postgres/json.h"

namespace syzygy::migration::postgres {

const JsonValue& child(const JsonValue& node, std::string_view key);
const JsonValue& list(const JsonValue& node, std::string_view key);
std::string_view view(const JsonValue& node, std::string_view key);
std::string text(const JsonValue& node, std::string_view key);
std::int64_t number(const JsonValue& node, std::string_view key);  // the parser omits zeros
bool flag(const JsonValue& node, std::string_view key);
std::string_view view_of(const JsonValue& value);
std::string string_of(const JsonValue& value);
std::vector<std::string> strings(const JsonValue& items);

bool is_temporary(const JsonValue& range_var);
bool is_only(const JsonValue& range_var);
// A temporary relation is placed in its own schema, apart from others of the same name.
ObjectName relation(const JsonValue& range_var, ObjectKind kind = ObjectKind::kTable);
// Reads a list of String nodes, [database.][schema.]name, ignoring the last `without` of them.
ObjectName qualified(const JsonValue& names, ObjectKind kind, std::size_t without = 0);
std::string type_name(const JsonValue& type);
ObjectKind kind_of(std::string_view object_type);
// "OBJECT_EVENT_TRIGGER" -> "event trigger", for kinds that ObjectKind does not list.
std::string spoken(std::string_view object_type);

// Whether an option is present and on, or present and off.
bool has_option(const JsonValue& options, std::string_view name);
bool option_is_off(const JsonValue& options, std::string_view name);

std::string column_of(const JsonValue& expression);                              // empty: it is more than a column
const JsonValue& option_value(const JsonValue& options, std::string_view name);  // empty: it is not given
std::string number_option(const JsonValue& options, std::string_view name);      // likewise

}  // namespace syzygy::migration::postgres
