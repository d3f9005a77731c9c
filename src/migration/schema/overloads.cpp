#include "migration/schema/overloads.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

namespace syzygy::migration {
namespace {

// As in pg_type.typcategory. A category without a preferred type never decides a call, so it is not listed.
struct TypeCategory {
  std::string_view preferred;
  std::array<std::string_view, 6> others;
};
constexpr std::string_view kStringCategory = "text";
constexpr std::array<TypeCategory, 7> kTypeCategories{{
    {kStringCategory, {"varchar", "bpchar", "name", "citext"}},
    {"float8", {"int2", "int4", "int8", "numeric", "float4", "money"}},
    {"timestamptz", {"timestamp", "date", "time", "timetz"}},
    {"inet", {"cidr"}},
    {"varbit", {"bit"}},
    {"bool", {}},
    {"interval", {}},
}};

// A category is named by its preferred type. A domain has the category of its base type, but is never preferred.
std::string category_of_type(const std::string& type, const Schema& schema) {
  std::string base = schema.stored_as(type);
  if (!base.ends_with("[]")) base.erase(std::min(base.find('('), base.size()));
  for (const TypeCategory& category : kTypeCategories) {
    if (base == category.preferred || std::ranges::count(category.others, base) > 0)
      return std::string(category.preferred);
  }
  return {};
}

// An overload, as a call with a given number of arguments sees it.
struct CallCandidate {
  const Routine* routine = nullptr;
  std::vector<std::string> types;
  bool is_variadic = false;
};

bool takes_arguments(const Routine& routine, std::size_t count) {
  return routine.arguments_min <= count && count <= routine.arguments_max;
}

CallCandidate as_candidate(const Routine& routine, std::size_t count) {
  CallCandidate candidate{&routine, {}, false};
  const std::string_view list = std::string_view(routine.signature).substr(1, routine.signature.size() - 2);
  for (const auto type : std::views::split(list, ',')) candidate.types.emplace_back(type.begin(), type.end());
  std::vector<std::string>& types = candidate.types;
  candidate.is_variadic =
      !types.empty() && types.back().ends_with("[]") && routine.arguments_max > types.size() && count >= types.size();
  if (candidate.is_variadic) types.back().erase(types.back().size() - 2);
  types.resize(count, candidate.is_variadic ? std::string(types.back()) : "");  // "" is a procedure's OUT parameter
  return candidate;
}

// Removes the candidates that lose at an untyped argument. The server keeps them all if their categories conflict.
void choose_by_category(std::vector<CallCandidate>& candidates, const Schema& schema) {
  std::vector<CallCandidate> chosen = candidates;
  for (std::size_t i = 0; i < candidates.front().types.size(); ++i) {
    const auto category = [&](const CallCandidate& candidate) { return category_of_type(candidate.types[i], schema); };
    const bool has_string = std::ranges::count(candidates, kStringCategory, category) > 0;
    const std::string assumed = has_string ? std::string(kStringCategory) : category(candidates.front());
    if (!has_string && std::ranges::count(candidates, assumed, category) != std::ssize(candidates)) return;
    const auto is_preferred = [&](const CallCandidate& candidate) {
      return !assumed.empty() && candidate.types[i] == assumed;
    };
    const bool has_preferred = std::ranges::any_of(candidates, is_preferred);
    std::erase_if(chosen, [&](const CallCandidate& candidate) {
      return category(candidate) != assumed || (has_preferred && !is_preferred(candidate));
    });
  }
  if (!chosen.empty()) candidates = std::move(chosen);
}

// The overloads among which the server cannot choose. `arguments` has an empty type for an untyped argument.
std::vector<CallCandidate> best_candidates(const std::vector<const Routine*>& overloads,
                                           const std::vector<std::string>& arguments, const Schema& schema) {
  const auto matches = [](const std::string& argument, const std::string& type) {
    return argument.empty() || argument == type;
  };
  std::vector<CallCandidate> all;
  for (const Routine* routine : overloads) {
    if (!takes_arguments(*routine, arguments.size())) continue;
    CallCandidate candidate = as_candidate(*routine, arguments.size());
    if (std::ranges::equal(arguments, candidate.types, matches)) all.push_back(std::move(candidate));
  }
  std::vector<CallCandidate> candidates = all;
  std::erase_if(candidates, [&](const CallCandidate& expanded) {
    return expanded.is_variadic && std::ranges::any_of(all, [&](const CallCandidate& plain) {
             return !plain.is_variadic && plain.types == expanded.types;
           });
  });
  if (candidates.size() > 1) choose_by_category(candidates, schema);
  return candidates;
}

// The call of `old` that is hardest to tell from one of `added`: it has types only where they agree.
std::vector<std::string> least_distinct_call(const Routine& old, const Routine& added, std::size_t count) {
  std::vector<std::string> arguments = as_candidate(old, count).types;
  const std::vector<std::string> others = as_candidate(added, count).types;
  for (std::size_t i = 0; i < count; ++i) {
    if (arguments[i] != others[i]) arguments[i].clear();
  }
  return arguments;
}

}  // namespace

std::vector<const Routine*> made_ambiguous_by(const Routine& added, const ObjectName& name, const Schema& before) {
  constexpr std::size_t kOverloadsMax = 32;  // the work is quadratic, and callers of a larger family must cast already
  std::vector<const Routine*> ambiguous;
  if (added.signature.empty() || before.overloads_of(name).size() > kOverloadsMax) return ambiguous;
  std::vector<const Routine*> existing;
  std::vector<const Routine*> afterwards{&added};
  for (const auto& [signature, routine] : before.overloads_of(name)) {
    if (signature.empty()) continue;
    existing.push_back(&routine);
    if (signature != added.signature) afterwards.push_back(&routine);
  }
  for (const Routine* old : afterwards | std::views::drop(1)) {
    // Any further argument of two variadic routines only repeats the last one.
    const std::size_t declared = std::max(old->parameters.size(), added.parameters.size());
    const std::size_t first = std::max(old->arguments_min, added.arguments_min);
    const std::size_t last = std::min({old->arguments_max, added.arguments_max, std::max(first, declared)});
    for (std::size_t count = first; count <= last; ++count) {
      const std::vector<std::string> call = least_distinct_call(*old, added, count);
      const std::vector<CallCandidate> reached = best_candidates(existing, call, before);
      if (reached.size() != 1 || reached.front().routine != old) continue;
      if (best_candidates(afterwards, call, before).size() == 1) continue;
      ambiguous.push_back(old);
      break;
    }
  }
  return ambiguous;
}

}  // namespace syzygy::migration
