#include "migration/sql/postgres/tree.h"

#include <algorithm>
#include <array>
#include <map>

namespace syzygy::migration::postgres {
namespace {

const JsonValue kNothing;

}  // namespace

const JsonValue& child(const JsonValue& node, std::string_view key) {
  const JsonValue* value = node.find(key);
  return value != nullptr && value->is_object() ? *value : kNothing;
}
const JsonValue& list(const JsonValue& node, std::string_view key) {
  const JsonValue* value = node.find(key);
  return value != nullptr && value->is_array() ? *value : kNothing;
}
std::string_view view(const JsonValue& node, std::string_view key) {
  const JsonValue* value = node.find(key);
  return value != nullptr && value->is_string() ? value->text() : std::string_view();
}
std::string text(const JsonValue& node, std::string_view key) { return std::string(view(node, key)); }
std::int64_t number(const JsonValue& node, std::string_view key) {
  const JsonValue* value = node.find(key);
  return value != nullptr ? value->number().value_or(0) : 0;
}
bool flag(const JsonValue& node, std::string_view key) {
  const JsonValue* value = node.find(key);
  return value != nullptr && value->is_true();
}
std::string_view view_of(const JsonValue& value) { return view(child(value, "String"), "sval"); }
std::string string_of(const JsonValue& value) { return std::string(view_of(value)); }

std::vector<std::string> strings(const JsonValue& items) {
  std::vector<std::string> found;
  found.reserve(items.size());
  for (const JsonValue& item : items) found.push_back(string_of(item));
  return found;
}

std::string column_of(const JsonValue& expression) {
  const JsonValue& fields = list(child(expression, "ColumnRef"), "fields");
  return fields.empty() ? std::string() : string_of(fields.back());
}

const JsonValue& option_value(const JsonValue& options, std::string_view name) {
  for (const JsonValue& option : options) {
    const auto& element = child(option, "DefElem");
    if (view(element, "defname") == name) return child(element, "arg");
  }
  return kNothing;
}

// The parser gives a number beyond 32 bits as text.
std::string number_option(const JsonValue& options, std::string_view name) {
  const JsonValue& value = option_value(options, name);
  if (value.contains("Integer")) return std::to_string(number(child(value, "Integer"), "ival"));
  return text(child(value, "Float"), "fval");
}

bool is_temporary(const JsonValue& range_var) { return view(range_var, "relpersistence") == "t"; }

bool is_only(const JsonValue& range_var) { return !flag(range_var, "inh"); }

ObjectName relation(const JsonValue& range_var, ObjectKind kind) {
  std::string schema = text(range_var, "schemaname");
  if (schema.empty() && is_temporary(range_var)) schema = "pg_temp";
  return {kind, std::move(schema), text(range_var, "relname")};
}

ObjectName qualified(const JsonValue& names, ObjectKind kind, std::size_t without) {
  ObjectName object{kind, "", ""};
  std::size_t left = names.size() - std::min(without, names.size());
  for (const JsonValue& name : names) {
    if (left == 2) object.schema = string_of(name);
    if (left == 1) object.name = string_of(name);
    if (left-- <= 1) break;
  }
  return object;
}

namespace {

// Which fields an interval keeps, by its first modifier; empty: all.
std::string interval_fields(const JsonValue& modifier) {
  struct Field {
    int bit;
    const char* name;
  };
  static constexpr std::array<Field, 6> kFields = {
      {{2, "year"}, {1, "month"}, {3, "day"}, {10, "hour"}, {11, "minute"}, {12, "second"}}};
  const std::int64_t bits = number(child(child(modifier, "A_Const"), "ival"), "ival");
  if (bits == 0x7FFF) return {};
  const auto has = [&](const Field& field) { return (bits >> field.bit & 1) != 0; };
  const auto first = std::ranges::find_if(kFields, has);
  if (first == kFields.end()) return {};
  const auto last = std::find_if(kFields.rbegin(), kFields.rend(), has);
  const std::string to = last->bit == first->bit ? std::string() : std::string(" to ") + last->name;
  return std::string(" ") + first->name + to;
}

}  // namespace

std::string type_name(const JsonValue& type) {
  std::string spelled;
  for (const JsonValue& name : list(type, "names")) {
    const std::string_view part = view_of(name);
    if (part == "pg_catalog") continue;
    if (!spelled.empty()) spelled += '.';
    spelled += part;
  }
  std::string modifiers;
  const JsonValue& given = list(type, "typmods");
  const bool interval = spelled == "interval" && !given.empty();
  if (interval) spelled += interval_fields(given.front());
  for (const JsonValue& modifier : given) {
    if (interval && &modifier == &given.front()) continue;
    const auto& constant = child(modifier, "A_Const");
    if (!modifiers.empty()) modifiers += ',';
    modifiers += constant.contains("ival") ? std::to_string(number(child(constant, "ival"), "ival")) : "...";
  }
  if (!modifiers.empty()) spelled += "(" + modifiers + ")";
  if (!list(type, "arrayBounds").empty()) spelled += "[]";
  return spelled;
}

ObjectKind kind_of(std::string_view object_type) {
  static const std::map<std::string_view, ObjectKind> kKinds = {
      {"OBJECT_TABLE", ObjectKind::kTable},         {"OBJECT_FOREIGN_TABLE", ObjectKind::kTable},
      {"OBJECT_VIEW", ObjectKind::kView},           {"OBJECT_MATVIEW", ObjectKind::kMaterializedView},
      {"OBJECT_INDEX", ObjectKind::kIndex},         {"OBJECT_SEQUENCE", ObjectKind::kSequence},
      {"OBJECT_SCHEMA", ObjectKind::kSchema},       {"OBJECT_TYPE", ObjectKind::kType},
      {"OBJECT_DOMAIN", ObjectKind::kDomain},       {"OBJECT_FUNCTION", ObjectKind::kFunction},
      {"OBJECT_PROCEDURE", ObjectKind::kFunction},  {"OBJECT_ROUTINE", ObjectKind::kFunction},
      {"OBJECT_AGGREGATE", ObjectKind::kFunction},  {"OBJECT_TRIGGER", ObjectKind::kTrigger},
      {"OBJECT_POLICY", ObjectKind::kPolicy},       {"OBJECT_RULE", ObjectKind::kRule},
      {"OBJECT_EXTENSION", ObjectKind::kExtension}, {"OBJECT_DATABASE", ObjectKind::kDatabase},
      {"OBJECT_ROLE", ObjectKind::kRole},
  };
  const auto found = kKinds.find(object_type);
  return found != kKinds.end() ? found->second : ObjectKind::kOther;
}

std::string spoken(std::string_view object_type) {
  std::string words(object_type.substr(std::min(object_type.find('_') + 1, object_type.size())));
  std::ranges::transform(words, words.begin(),
                         [](char c) { return c == '_' ? ' ' : static_cast<char>(c - 'A' + 'a'); });
  return words;
}

bool has_option(const JsonValue& options, std::string_view name) {
  return std::ranges::any_of(options, [&](const JsonValue& option) {
    const auto& element = child(option, "DefElem");
    if (view(element, "defname") != name) return false;
    const auto& argument = child(element, "arg");
    const std::string_view value = view(child(argument, "String"), "sval");
    if (argument.contains("Integer") && !child(argument, "Integer").contains("ival")) return false;  // 0
    return value != "false" && value != "off" && value != "0" &&
           !(argument.contains("Boolean") && !flag(child(argument, "Boolean"), "boolval"));
  });
}

bool option_is_off(const JsonValue& options, std::string_view name) {
  const bool there = std::ranges::any_of(
      options, [&](const JsonValue& option) { return view(child(option, "DefElem"), "defname") == name; });
  return there && !has_option(options, name);
}

}  // namespace syzygy::migration::postgres
