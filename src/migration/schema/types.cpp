#include "migration/schema/types.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <string>

#include "base/text.h"
#include "migration/schema/schema.h"

namespace syzygy::migration {
namespace {

struct Type {
  std::string_view name;
  std::optional<int> first;   // the length, or the precision
  std::optional<int> second;  // the scale
  bool array = false;
  int least = 0;  // an interval's smallest field: 0 is second, 5 is year
};

std::string_view plain_name(std::string_view name) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 17> kSame = {
      {{"integer", "int4"},
       {"int", "int4"},
       {"serial", "int4"},
       {"serial4", "int4"},
       {"bigint", "int8"},
       {"bigserial", "int8"},
       {"serial8", "int8"},
       {"smallint", "int2"},
       {"smallserial", "int2"},
       {"serial2", "int2"},
       {"decimal", "numeric"},
       {"character varying", "varchar"},
       {"character", "bpchar"},
       {"char", "bpchar"},
       {"boolean", "bool"},
       {"real", "float4"},
       {"double precision", "float8"}}};
  if (name.ends_with(".citext")) return "citext";  // in whichever schema the extension is
  const auto found = std::ranges::find(kSame, name, &std::pair<std::string_view, std::string_view>::first);
  return found != kSame.end() ? found->second : name;
}

Type read(std::string_view spelled) {
  Type type;
  if (spelled.ends_with("[]")) {
    type.array = true;
    spelled.remove_suffix(2);
  }
  const auto open = spelled.find('(');
  type.name = plain_name(spelled.substr(0, open));
  if (type.name.starts_with("interval ")) {  // "interval day to minute"
    static constexpr std::array<std::string_view, 6> kFields = {"second", "minute", "hour", "day", "month", "year"};
    const auto least = std::ranges::find(kFields, type.name.substr(type.name.rfind(' ') + 1));
    if (least != kFields.end()) type.least = static_cast<int>(least - kFields.begin());
    type.name = "interval";
  }
  if (open == std::string_view::npos) {
    if (type.name == "bpchar" && spelled != "bpchar") type.first = 1;  // char is char(1)
    return type;
  }
  std::string_view rest = spelled.substr(open + 1);
  for (std::optional<int>* into : {&type.first, &type.second}) {
    int value = 0;
    const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), value);
    if (error != std::errc()) break;
    *into = value;
    rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
    if (!rest.starts_with(',')) break;
    rest.remove_prefix(1);
  }
  return type;
}

bool is_text(std::string_view name) { return name == "text" || name == "varchar"; }

// A type's family and capacity. Capacities are comparable only within a family.
struct Rank {
  int kind = 0;
  int width = 0;
};
Rank rank(std::string_view name) {
  struct Known {
    std::string_view name;
    Rank rank;
  };
  static constexpr std::array<Known, 9> kRanks = {{{"int2", {1, 1}},
                                                   {"int4", {1, 2}},
                                                   {"int8", {1, 3}},
                                                   {"numeric", {1, 4}},
                                                   {"float4", {2, 1}},
                                                   {"float8", {2, 2}},
                                                   {"date", {3, 1}},
                                                   {"timestamp", {3, 2}},
                                                   {"cidr", {4, 1}}}};
  const auto found = std::ranges::find(kRanks, name, &Known::name);
  if (found != kRanks.end()) return found->rank;
  if (name == "timestamptz") return {3, 2};
  if (name == "inet") return {4, 2};
  return {};
}

bool grows(const std::optional<int>& from, const std::optional<int>& to) { return !to || (from && *from <= *to); }

constexpr int kSecondDigitsMax = 6;

bool is_any_text(const Type& type) { return type.name == "text" || (type.name == "varchar" && !type.first); }

bool is_timestamp(std::string_view name) { return name == "timestamp" || name == "timestamptz"; }

bool is_time(std::string_view name) {
  return name == "time" || name == "timetz" || is_timestamp(name) || name == "interval";
}

// A change that rewrites the table only to check or round its values.
TypeChange limited(bool narrows) { return {.rewrites = narrows, .narrows = narrows}; }

// With the old type unknown, only these types are assumed to be wide enough.
TypeChange from_unknown(const Type& to) {
  const bool wide = is_text(to.name) || to.name == "int8" || (to.name == "numeric" && !to.first) ||
                    to.name == "timestamptz" || to.name == "jsonb" || to.name == "inet";
  return {.known = false, .rewrites = !is_text(to.name), .narrows = !wide, .alike = false};
}

TypeChange between_numerics(const Type& from, const Type& to) {
  if (!to.first) return {};
  if (!from.first) return limited(true);
  const int scale_from = from.second.value_or(0);
  const int scale_to = to.second.value_or(0);
  const bool fits = *from.first - scale_from <= *to.first - scale_to && scale_from <= scale_to;
  return {.rewrites = scale_from != scale_to || *from.first > *to.first, .narrows = !fits};
}

TypeChange between_times(const Type& from, const Type& to) {
  const bool rounds =
      to.first.value_or(kSecondDigitsMax) < std::min(from.first.value_or(kSecondDigitsMax), kSecondDigitsMax);
  return limited(to.least > from.least || (from.least == 0 && rounds));
}

// Only the length, precision or scale differs.
TypeChange within_type(const Type& from, const Type& to) {
  if (from.name == "numeric") return between_numerics(from, to);
  if (from.name == "varbit") return limited(!grows(from.first, to.first));
  if (is_time(from.name)) return between_times(from, to);
  const bool rewrites = from.first != to.first;  // bpchar, bit
  return {.rewrites = rewrites, .narrows = rewrites && !grows(from.first, to.first)};
}

// Two types that are stored alike; nullopt for any others.
std::optional<TypeChange> between_relatives(const Type& from, const Type& to) {
  if (is_text(from.name) && is_text(to.name)) return limited(!grows(from.first, to.first));
  if (from.name == "bit" && to.name == "varbit") {
    return to.first ? TypeChange{.rewrites = true, .narrows = !grows(from.first, to.first)}
                    : TypeChange{.reindexes = true};
  }
  if (from.name == "xml" && is_any_text(to)) return TypeChange{.alike = false};
  // citext compares differently.
  if ((from.name == "citext" && is_any_text(to)) || (to.name == "citext" && is_text(from.name))) {
    return TypeChange{.alike = false, .reindexes = true};
  }
  if (from.name == "cidr" && to.name == "inet") return TypeChange{};
  return std::nullopt;
}

bool holds_every_value(const Type& from, const Type& to) {
  const Rank a = rank(from.name);
  const Rank b = rank(to.name);
  if (a.kind != 0 && a.kind == b.kind) return a.width <= b.width && !(to.name == "numeric" && to.first);
  if (to.name == "float4") return from.name == "int2";
  if (to.name == "float8") return from.name == "int2" || from.name == "int4";
  if (is_text(to.name))
    return !to.first || from.name == "cidr" || (from.name == "bpchar" && grows(from.first, to.first));
  return (from.name == "json" && to.name == "jsonb") || (from.name == "jsonb" && to.name == "json");
}

TypeChange by_conversion(const Type& from, const Type& to) {
  constexpr int kDates = 3;
  const int family = rank(from.name).kind;
  const bool zones = is_timestamp(from.name) && is_timestamp(to.name);
  const int digits = to.first.value_or(kSecondDigitsMax);
  return {.rewrites = true,
          .narrows = !holds_every_value(from, to) || (zones && from.first.value_or(kSecondDigitsMax) > digits),
          .alike = (family != 0 && family != kDates && family == rank(to.name).kind) ||
                   (from.name == "json" && to.name == "jsonb") || (from.name == "bpchar" && is_text(to.name)),
          .unless_utc = zones && digits >= kSecondDigitsMax,
          .reindexes = zones};
}

TypeChange between_scalars(const Type& from, const Type& to) {
  if (const auto change = between_relatives(from, to)) return *change;
  return from.name == to.name ? within_type(from, to) : by_conversion(from, to);
}

}  // namespace

TypeChange type_change(std::string_view from_spelled, std::string_view to_spelled) {
  const Type from = read(from_spelled);
  const Type to = read(to_spelled);
  if (from_spelled.empty()) return from_unknown(to);
  if (from_spelled == to_spelled) return {};
  if (from.array != to.array) return {.rewrites = true, .narrows = true, .alike = false};
  TypeChange change = between_scalars(from, to);
  if (from.array) {  // its elements are converted one by one
    change.rewrites = from.name != to.name || to.first.has_value();
    change.unless_utc = false;
  }
  return change;
}

TypeChange type_change(const Schema& schema, std::string_view from, std::string_view to) {
  if (from == to) return {};
  const std::string stored = from.empty() ? std::string() : schema.stored_as(from);
  TypeChange change = type_change(stored, schema.stored_as(to));
  if (stored != from && stored.ends_with(')')) {  // the server does not see the length through a domain
    change.rewrites = type_change(stored.substr(0, stored.find('(')), schema.stored_as(to)).rewrites;
  }
  if (schema.is_constrained_domain(to)) change.rewrites = change.narrows = true;  // every value is checked
  return change;
}

DefaultKind default_of_domain(const Schema& schema, std::string_view type) {
  ObjectName domain = type_named(type);
  domain.kind = ObjectKind::kDomain;
  const auto* const set = type.ends_with("[]") ? nullptr : schema.body_of(domain);
  const auto* const given = set != nullptr ? set->front().as<op::Default>() : nullptr;
  return given != nullptr ? given->default_kind : DefaultKind::kNone;
}

TypeWork type_work(const Schema& schema, const Action& action, bool utc) {
  const auto& changed = action.get<op::AlterColumnType>();
  const KnownColumn* column = schema.column(action.object, action.part);
  const TypeChange change = type_change(schema, column != nullptr ? column->type : "", changed.type);
  if (changed.converts || (change.rewrites && !(change.unless_utc && utc))) return TypeWork::kRewrite;
  if (!changed.casts.empty()) {  // every intermediate cast must be free too
    std::string_view from = column != nullptr ? std::string_view(column->type) : std::string_view();
    for (const std::string& next : changed.casts) {
      if (type_change(schema, from, next).rewrites) return TypeWork::kRewrite;
      from = next;
    }
    if (type_change(schema, from, changed.type).rewrites) return TypeWork::kRewrite;
  }
  const bool collates =
      column != nullptr && column->collation ? *column->collation != changed.collation : !changed.collation.empty();
  const bool indexed = schema.is_indexed(action.object, action.part);
  // Any column of an unknown table may be indexed.
  if (collates && (indexed || schema.table(action.object) == nullptr)) return TypeWork::kSortedIndexes;
  if (change.reindexes && indexed) return TypeWork::kIndexes;
  if (schema.is_computed_with(action.object, action.part)) return TypeWork::kComputedIndexes;
  const KnownTable* table = schema.table(action.object);
  if (table != nullptr && table->partitioned && indexed) return TypeWork::kPartitions;
  const KnownTable::ColumnUse below = schema.use_in_partitions(action.object, action.part);
  if (((collates || change.reindexes) && below.indexed > 0) || below.computed > 0 || below.checked > 0) {
    return TypeWork::kPartitions;
  }
  return schema.check_on(action.object, action.part) != nullptr ? TypeWork::kChecks : TypeWork::kNone;
}

bool is_utc(std::string_view zone) {
  static constexpr std::array<std::string_view, 8> kNames = {"0",   "etc/gmt", "etc/utc", "gmt",
                                                             "uct", "utc",     "utc0",    "zulu"};
  return std::ranges::any_of(kNames, [&](std::string_view name) { return equals_ignoring_case(zone, name); });
}

}  // namespace syzygy::migration
