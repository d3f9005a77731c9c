// names.h - compares object names, and predicts the names that the server generates.
//
// An unqualified name is in `public`, unless its file sets another search_path: see search_path.h. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"

namespace syzygy::migration {

inline constexpr std::size_t kServersNameMax = 63;  // bytes that PostgreSQL keeps of a name

bool is_relation(ObjectKind kind);  // relations share one namespace

// Equal for two names if and only if they refer to the same object.
std::string key_of(const ObjectName& object);
// Its key in [stages.function].
std::string function_key(const ObjectName& function);
inline bool same_object(const ObjectName& a, const ObjectName& b) { return a.name == b.name && key_of(a) == key_of(b); }

// A type as op::ColumnType spells it: "public.mood[]" -> {"public", "mood"}.
ObjectName type_named(std::string_view spelled);

// The name that PostgreSQL generates from a table, columns and a suffix, such as {"users", "email", "key"}, with the
// same truncation.
std::string servers_name(const std::vector<std::string_view>& words);
// The same for an index on these columns, of which a repeated one is numbered.
std::string servers_index_name(std::string_view table, std::vector<std::string> columns, std::string_view suffix);
// The generated name of a constraint, or of an index without expressions.
std::string servers_name(const Action& unnamed);
// The generated name of any index. It is numbered while it is taken; `is_taken` may be empty.
std::string servers_index_name(const Action& unnamed, const std::function<bool(const std::string&)>& is_taken);

}  // namespace syzygy::migration
