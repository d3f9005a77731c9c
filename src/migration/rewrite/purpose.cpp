#include "migration/rewrite/purpose.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "migration/schema/schema.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kFileNameMax = 60;
constexpr std::size_t kPhrasesMax = 4;  // in one sentence

struct Wording {
  ActionKind kind = ActionKind::kUnknown;
  std::string_view verb;
  std::string_view phrase;  // {} is the subject
  std::string_view part;    // what Action::part names
};

constexpr auto kWordings = std::to_array<Wording>({
    {ActionKind::kCreate, "create", "create {}", ""},
    {ActionKind::kReplace, "replace", "create or replace {}", ""},
    {ActionKind::kDrop, "drop", "drop {}", ""},
    {ActionKind::kRename, "rename", "rename {}", ""},
    {ActionKind::kSetSchema, "move", "move {} to another schema", ""},
    {ActionKind::kAddColumn, "add", "add {}", "column"},
    {ActionKind::kDropColumn, "drop", "drop {}", "column"},
    {ActionKind::kAlterColumnType, "change_type_of", "change the type of {}", "column"},
    {ActionKind::kSetNotNull, "set_not_null", "set NOT NULL on {}", "column"},
    {ActionKind::kDropNotNull, "drop_not_null", "drop NOT NULL from {}", "column"},
    {ActionKind::kSetDefault, "set_default_of", "set the default of {}", "column"},
    {ActionKind::kDropDefault, "drop_default_of", "drop the default of {}", "column"},
    {ActionKind::kAddConstraint, "add_constraint", "add {}", "constraint"},
    {ActionKind::kDropConstraint, "drop_constraint", "drop {}", "constraint"},
    {ActionKind::kValidateConstraint, "validate", "validate {}", "constraint"},
    {ActionKind::kAddEnumValue, "add_value", "add {}", "value"},
    {ActionKind::kAttachPartition, "attach_to", "attach a partition to {}", ""},
    {ActionKind::kDetachPartition, "detach_from", "detach a partition from {}", ""},
    {ActionKind::kAlterOther, "alter", "alter {}", ""},
    {ActionKind::kGrant, "grant_on", "grant access to {}", ""},
    {ActionKind::kRestrict, "restrict", "restrict access to {}", ""},
    {ActionKind::kInsert, "insert_into", "insert rows into {}", ""},
    {ActionKind::kUpdate, "update", "update rows of {}", ""},
    {ActionKind::kDelete, "delete_from", "delete rows of {}", ""},
    {ActionKind::kTruncate, "truncate", "truncate {}", ""},
    {ActionKind::kReindex, "reindex", "reindex {}", ""},
    {ActionKind::kMaintenance, "maintain", "run maintenance on {}", ""},
});

// A constraint's name usually begins with that of its table.
std::string name_words(std::string_view verb, const std::string& object, const std::string& part) {
  if (part.starts_with(object + "_")) return fmt::format("{}_{}", verb, part);
  return fmt::format("{}_{}_{}", verb, object, part);
}

std::string cleaned_name(std::string_view words) {
  std::string name;
  for (const char c : lower_case(words)) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
    if (plain || !name.ends_with('_')) name.push_back(plain ? c : '_');
  }
  name.resize(std::min(name.size(), kFileNameMax));
  if (name.ends_with('_')) name.pop_back();
  return name;
}

std::vector<Purpose> distinct_purposes(const std::vector<Purpose>& purposes) {
  std::vector<Purpose> distinct;
  for (const Purpose& purpose : purposes) {
    if (std::ranges::find(distinct, purpose) == distinct.end()) distinct.push_back(purpose);
  }
  if (distinct.empty()) distinct.push_back(purpose_of({}));
  return distinct;
}

// A reviewer must not miss them.
std::vector<Purpose> removals_first(const std::vector<Purpose>& purposes) {
  std::vector<Purpose> ordered;
  std::ranges::copy_if(purposes, std::back_inserter(ordered), &Purpose::removes);
  std::ranges::remove_copy_if(purposes, std::back_inserter(ordered), &Purpose::removes);
  return ordered;
}

}  // namespace

Purpose purpose_of(const Action& action) {
  const auto* const wording = std::ranges::find(kWordings, action.kind, &Wording::kind);
  const ObjectName& object = action.object.name.empty() ? action.on : action.object;
  if (wording == kWordings.end() || object.name.empty()) return {"run_statements", "run other statements"};
  const bool renames = action.kind == ActionKind::kRename;
  const std::string kind = renames ? describe_detail(action) : std::string(wording->part);
  const std::string part = kind.empty() ? "" : action.part;
  std::string subject = describe(object);
  if (!part.empty()) subject = kind + " " + part + " of " + subject;
  if (part.empty() && action.kind == ActionKind::kAddConstraint) subject = "a constraint to " + subject;
  return {name_words(wording->verb, object.name, part),
          fmt::format(fmt::runtime(wording->phrase), subject) + (renames ? " to " + action.new_name : ""),
          takes_away(action) && action.kind != ActionKind::kDropDefault && action.kind != ActionKind::kDropConstraint};
}

Purpose column_purpose(std::string_view verb, std::string_view phrase, const ObjectName& table,
                       const std::string& column) {
  return {name_words(verb, table.name, column),
          fmt::format(fmt::runtime(phrase), "column " + column + " of " + describe(table))};
}

std::string file_name_for(const std::vector<Purpose>& purposes) {
  const std::vector<Purpose> distinct = removals_first(distinct_purposes(purposes));
  const std::string& first = distinct.front().name;
  if (distinct.size() == 1) return cleaned_name(first);
  const std::string both = first + "_and_" + distinct[1].name;
  if (distinct.size() == 2 && both.size() <= kFileNameMax) return cleaned_name(both);
  return cleaned_name(first) + "_and_more";
}

std::string sentence_for(const std::vector<Purpose>& purposes) {
  std::vector<Purpose> distinct = distinct_purposes(purposes);
  if (distinct.size() > kPhrasesMax) {
    distinct = removals_first(distinct);
    const std::size_t others = distinct.size() - (kPhrasesMax - 1);
    distinct.resize(kPhrasesMax);
    distinct.back().phrase = fmt::format("make {} other changes", others);
  }
  std::string sentence = distinct.front().phrase;
  for (std::size_t i = 1; i < distinct.size(); ++i) {
    sentence += (i + 1 == distinct.size() ? ", and " : ", ") + distinct[i].phrase;
  }
  sentence.front() = static_cast<char>(sentence.front() - 'a' + 'A');
  return sentence + ".";
}

}  // namespace syzygy::migration
