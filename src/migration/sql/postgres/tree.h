// tree.h - libpg_query's tree, read without exceptions: what is absent reads as empty; and the names and types in it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/json.h"
#include "migration/sql/meaning.h"

namespace syzygy::postgres {

const JsonValue& child(const JsonValue& node, std::string_view key);
const JsonValue& list(const JsonValue& node, std::string_view key);
std::string_view view(const JsonValue& node, std::string_view key);
std::string text(const JsonValue& node, std::string_view key);
std::int64_t number(const JsonValue& node, std::string_view key);  // which the parser leaves out where it is 0
bool flag(const JsonValue& node, std::string_view key);
std::string_view view_of(const JsonValue& value);
std::string string_of(const JsonValue& value);
std::vector<std::string> strings(const JsonValue& items);

bool is_temporary(const JsonValue& range_var);
// A temporary one lives in a schema of its own, whatever else has its name.
ObjectName relation(const JsonValue& range_var, ObjectKind kind = ObjectKind::kTable);
// A list of String nodes: [database.][schema.]name; without so many at its end.
ObjectName qualified(const JsonValue& names, ObjectKind kind, std::size_t without = 0);
std::string type_name(const JsonValue& type);
ObjectKind kind_of(std::string_view object_type);
// "OBJECT_EVENT_TRIGGER" -> "event trigger": for the kinds that have no word of their own here.
std::string spoken(std::string_view object_type);

// Of a statement's options: it is there and on; it is there and off.
bool has_option(const JsonValue& options, std::string_view name);
bool option_is_off(const JsonValue& options, std::string_view name);

std::string column_of(const JsonValue& expression);                              // empty: it is more than a column
const JsonValue& option_value(const JsonValue& options, std::string_view name);  // empty: it is not given

}  // namespace syzygy::postgres
