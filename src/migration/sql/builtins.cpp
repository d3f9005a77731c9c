#include "migration/sql/builtins.h"

#include <algorithm>
#include <array>

#include "migration/sql/analysis.h"
#include "migration/sql/builtin_functions.h"

namespace syzygy::migration {
namespace {

// These only affect a session or a sequence.
constexpr auto kVolatile = std::to_array<std::string_view>(
    {"clock_timestamp", "currval", "gen_random_bytes", "gen_random_uuid", "gen_salt", "lastval", "nextval",
     "pg_advisory_xact_lock", "pg_notify", "pg_sleep", "random", "set_config", "setval", "timeofday",
     "uuid_generate_v1", "uuid_generate_v1mc", "uuid_generate_v4", "uuidv4", "uuidv7"});

// The functions that 0.8.0 knows. This list exists only to keep plan hashes equal with it, so never edit it.
// clang-format off
constexpr std::string_view kCommonFunctions[] = {
    "abs", "age", "array_agg", "array_append", "array_cat", "array_dims", "array_fill", "array_length", "array_lower",
    "array_ndims", "array_position", "array_positions", "array_prepend", "array_remove", "array_replace",
    "array_to_string", "array_upper", "ascii", "avg", "bit_and", "bit_length", "bit_or", "bool_and", "bool_or", "btrim",
    "cardinality", "ceil", "ceiling", "char_length", "chr", "col_description", "concat", "concat_ws", "convert_from",
    "convert_to", "count", "current_database", "current_schema", "current_schemas", "current_setting", "date_bin",
    "date_part", "date_trunc", "datemultirange", "daterange", "decode", "degrees", "dense_rank", "div", "encode",
    "every", "exp", "extract", "first_value", "floor", "format", "gcd", "generate_series", "generate_subscripts",
    "get_byte", "has_column_privilege", "has_schema_privilege", "has_table_privilege", "hashtext", "host", "inet_merge",
    "initcap", "int4multirange", "int4range", "int8multirange", "int8range", "isempty", "isfinite", "json_agg",
    "json_array_elements", "json_array_elements_text", "json_array_length", "json_build_array", "json_build_object",
    "json_each", "json_each_text", "json_object", "json_object_agg", "json_object_keys", "json_typeof", "jsonb_agg",
    "jsonb_array_elements", "jsonb_array_elements_text", "jsonb_array_length", "jsonb_build_array",
    "jsonb_build_object", "jsonb_each", "jsonb_each_text", "jsonb_extract_path", "jsonb_extract_path_text",
    "jsonb_insert", "jsonb_object", "jsonb_object_agg", "jsonb_object_keys", "jsonb_path_exists", "jsonb_path_query",
    "jsonb_populate_record", "jsonb_pretty", "jsonb_set", "jsonb_strip_nulls", "jsonb_to_record", "jsonb_to_recordset",
    "jsonb_typeof", "justify_days", "justify_hours", "justify_interval", "lag", "last_value", "lcm", "lead", "left",
    "length", "ln", "log", "lower", "lower_inc", "lower_inf", "lpad", "ltrim", "make_date", "make_interval",
    "make_time", "make_timestamp", "make_timestamptz", "masklen", "max", "md5", "min", "mod", "network", "normalize",
    "now", "ntile", "num_nonnulls", "num_nulls", "nummultirange", "numrange", "obj_description", "octet_length",
    "overlay", "percent_rank", "pg_backend_pid", "pg_get_constraintdef", "pg_get_expr", "pg_get_functiondef",
    "pg_get_indexdef", "pg_get_serial_sequence", "pg_get_viewdef", "pg_size_pretty", "pg_table_is_visible", "pg_typeof",
    "phraseto_tsquery", "pi", "plainto_tsquery", "position", "power", "quote_ident", "quote_literal", "quote_nullable",
    "radians", "range_merge", "rank", "regexp_match", "regexp_matches", "regexp_replace", "regexp_split_to_array",
    "regexp_split_to_table", "repeat", "replace", "reverse", "right", "round", "row_number", "row_to_json", "rpad",
    "rtrim", "set_byte", "set_masklen", "setweight", "sha224", "sha256", "sha384", "sha512", "sign", "split_part",
    "sqrt", "starts_with", "statement_timestamp", "string_agg", "string_to_array", "string_to_table", "strpos",
    "substr", "substring", "sum", "timezone", "to_char", "to_date", "to_hex", "to_json", "to_jsonb", "to_number",
    "to_regclass", "to_regnamespace", "to_regproc", "to_regrole", "to_regtype", "to_timestamp", "to_tsquery",
    "to_tsvector", "transaction_timestamp", "translate", "trunc", "tsmultirange", "tsrange", "tstzmultirange",
    "tstzrange", "txid_current", "unnest", "upper", "upper_inc", "upper_inf", "version", "websearch_to_tsquery",
    "width_bucket",
};
// clang-format on

static_assert(std::ranges::is_sorted(kVolatile) && std::ranges::is_sorted(kCommonFunctions));

}  // namespace

std::span<const std::string_view> functions_of(Volatility volatility) {
  switch (volatility) {
    case Volatility::kImmutable:
      return kImmutableFunctions;
    case Volatility::kStable:
      return kStableFunctions;
    case Volatility::kVolatile:
      return kVolatile;
  }
  return {};
}

std::optional<Volatility> volatility_of(std::string_view name) {
  for (const Volatility one : {Volatility::kImmutable, Volatility::kStable, Volatility::kVolatile}) {
    if (std::ranges::binary_search(functions_of(one), name)) return one;
  }
  return std::nullopt;
}

bool is_rare_builtin(std::string_view name) {
  return !std::ranges::binary_search(kCommonFunctions, name) &&
         volatility_of(name).value_or(Volatility::kVolatile) != Volatility::kVolatile;
}

bool calls_rare_builtin(const Analysis& analysis) {
  return !analysis.rare_builtins.empty() && (analysis.is_block || !analysis.actions.front().is<op::CreateRoutine>());
}

bool is_reserved_word(std::string_view name) {
  // clang-format off
  static constexpr auto kReserved = std::to_array<std::string_view>({
      "all", "analyse", "analyze", "and", "any", "array", "as", "asc", "asymmetric", "authorization", "binary",
      "both", "case", "cast", "check", "collate", "collation", "column", "concurrently", "constraint", "create",
      "cross", "current_catalog", "current_date", "current_role", "current_schema", "current_time",
      "current_timestamp", "current_user", "default", "deferrable", "desc", "distinct", "do", "else", "end",
      "except", "false", "fetch", "for", "foreign", "freeze", "from", "full", "grant", "group", "having", "ilike",
      "in", "initially", "inner", "intersect", "into", "is", "isnull", "join", "lateral", "leading", "left", "like",
      "limit", "localtime", "localtimestamp", "natural", "not", "notnull", "null", "offset", "on", "only", "or",
      "order", "outer", "overlaps", "placing", "primary", "references", "returning", "right", "select",
      "session_user", "similar", "some", "symmetric", "system_user", "table", "tablesample", "then", "to",
      "trailing", "true", "union", "unique", "user", "using", "variadic", "verbose", "when", "where", "window",
      "with"});
  // clang-format on
  static_assert(std::ranges::is_sorted(kReserved));
  return std::ranges::binary_search(kReserved, name);
}

}  // namespace syzygy::migration
