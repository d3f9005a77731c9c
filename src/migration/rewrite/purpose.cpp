#include "migration/rewrite/purpose.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "base/text.h"
#include "migration/schema/schema.h"
#include "migration/source/formats.h"
#include "migration/sql/visit.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kFileNameMax = 60;
constexpr std::size_t kPhrasesMax = 4;  // in one sentence, unless more of them are drops
constexpr std::size_t kNamedDropsMax = 12;

struct Wording {
  std::string_view verb;    // empty: the action has no purpose of its own
  std::string_view phrase;  // {} is the subject
  std::string_view part;    // what Action::part names
};

Wording wording_of(const Action& action) {
  return match(
      action,
      [](const op::Create& create) {
        return create.or_replace ? Wording{"replace", "create or replace {}", ""} : Wording{"create", "create {}", ""};
      },
      [](const op::Drop&) { return Wording{"drop", "drop {}", ""}; },
      [](const op::Rename&) { return Wording{"rename", "rename {}", ""}; },
      [](const op::SetSchema&) { return Wording{"move", "move {} to another schema", ""}; },
      [](const op::AddColumn&) { return Wording{"add", "add {}", "column"}; },
      [](const op::DropColumn&) { return Wording{"drop", "drop {}", "column"}; },
      [](const op::AlterColumnType&) { return Wording{"change_type_of", "change the type of {}", "column"}; },
      [](const op::SetNotNull&) { return Wording{"set_not_null", "set NOT NULL on {}", "column"}; },
      [](const op::DropNotNull&) { return Wording{"drop_not_null", "drop NOT NULL from {}", "column"}; },
      [](const op::SetDefault&) { return Wording{"set_default_of", "set the default of {}", "column"}; },
      [](const op::DropDefault&) { return Wording{"drop_default_of", "drop the default of {}", "column"}; },
      [](const op::AddConstraint&) { return Wording{"add_constraint", "add {}", "constraint"}; },
      [](const op::DropConstraint&) { return Wording{"drop_constraint", "drop {}", "constraint"}; },
      [](const op::ValidateConstraint&) { return Wording{"validate", "validate {}", "constraint"}; },
      [](const op::AddEnumValue&) { return Wording{"add_value", "add {}", "value"}; },
      [](const op::Attach&) { return Wording{"attach_to", "attach a partition to {}", ""}; },
      [](const op::Detach&) { return Wording{"detach_from", "detach a partition from {}", ""}; },
      [](const op::Adjust&) { return Wording{"alter", "alter {}", ""}; },
      [](const op::Permit&) { return Wording{"grant_on", "grant access to {}", ""}; },
      [](const op::DisableRowSecurity&) {
        return Wording{"relax_security_of", "relax the row-level security of {}", ""};
      },
      [](const op::Restrict&) { return Wording{"restrict", "restrict access to {}", ""}; },
      [](const op::Insert&) { return Wording{"insert_into", "insert rows into {}", ""}; },
      [](const op::Update&) { return Wording{"update", "update rows of {}", ""}; },
      [](const op::Delete&) { return Wording{"delete_from", "delete rows of {}", ""}; },
      [](const op::Truncate&) { return Wording{"truncate", "truncate {}", ""}; },
      [](const op::Reindex&) { return Wording{"reindex", "reindex {}", ""}; },
      [](const op::Maintenance&) { return Wording{"maintain", "run maintenance on {}", ""}; },
      [](const InFamily<op::Select, op::Session, op::Begin, op::Commit, op::Rollback, op::Savepoint, op::Opaque,
                        op::Unknown> auto&) { return Wording{}; });
}

// A constraint's name usually begins with that of its table.
std::string name_words(std::string_view verb, const std::string& object, const std::string& part) {
  if (part.starts_with(object + "_")) return fmt::format("{}_{}", verb, part);
  return fmt::format("{}_{}_{}", verb, object, part);
}

std::string cleaned_name(std::string_view words) {
  std::string name;
  for (const char c : to_lower(words)) {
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

// Puts those first that a reviewer must not miss.
std::vector<Purpose> first_if(const std::vector<Purpose>& purposes, bool Purpose::* matters) {
  std::vector<Purpose> ordered;
  std::ranges::copy_if(purposes, std::back_inserter(ordered), matters);
  std::ranges::remove_copy_if(purposes, std::back_inserter(ordered), matters);
  return ordered;
}

}  // namespace

Purpose purpose_of(const Action& action) {
  const Wording wording = wording_of(action);
  const ObjectName& object = action.object.name.empty() ? action.on : action.object;
  if (wording.verb.empty() || object.name.empty()) return {"run_statements", "run other statements"};
  const bool renames = action.is<op::Rename>();
  const std::string kind = renames ? describe_detail(action) : std::string(wording.part);
  const std::string part = kind.empty() ? "" : action.part;
  std::string subject = describe(object);
  if (!part.empty()) subject = kind + " " + part + " of " + subject;
  if (part.empty() && action.is<op::AddConstraint>()) subject = "a constraint to " + subject;
  if (action.is<op::CreateIndex>() && action.object.name.empty()) subject = "an index on " + subject;
  return {name_words(wording.verb, object.name, part),
          fmt::format(fmt::runtime(wording.phrase), subject) + (renames ? " to " + new_name_of(action) : ""),
          takes_away(action) && !action.is<op::DropDefault, op::DropConstraint>(),
          action.is<op::Drop, op::DropColumn, op::DropConstraint, op::DropDefault, op::DropNotNull>()};
}

Purpose column_purpose(std::string_view verb, std::string_view phrase, const ObjectName& table,
                       const std::string& column) {
  return {name_words(verb, table.name, column),
          fmt::format(fmt::runtime(phrase), "column " + column + " of " + describe(table))};
}

std::string file_name_for(const std::vector<Purpose>& purposes) {
  const std::vector<Purpose> distinct = first_if(distinct_purposes(purposes), &Purpose::removes);
  const std::string& first = distinct.front().name;
  if (distinct.size() == 1) return cleaned_name(first);
  const std::string both = first + "_and_" + distinct[1].name;
  if (distinct.size() == 2 && both.size() <= kFileNameMax) return cleaned_name(both);
  return cleaned_name(first) + "_and_more";
}

std::string sentence_for(const std::vector<Purpose>& purposes) {
  std::vector<Purpose> distinct = distinct_purposes(purposes);
  if (distinct.size() > kPhrasesMax) {
    distinct = first_if(first_if(distinct, &Purpose::removes), &Purpose::drops);
    const auto dropping = static_cast<std::size_t>(std::ranges::count_if(distinct, &Purpose::drops));
    const std::size_t named = std::clamp(dropping, kPhrasesMax - 1, kNamedDropsMax);
    if (const std::size_t unnamed = distinct.size() - named; unnamed > 1) {
      distinct.resize(named + 1);
      distinct.back().phrase = fmt::format("make {} other changes", unnamed);
    }
  }
  std::string sentence = distinct.front().phrase;
  for (std::size_t i = 1; i < distinct.size(); ++i) {
    sentence += (i + 1 == distinct.size() ? ", and " : ", ") + distinct[i].phrase;
  }
  sentence.front() = static_cast<char>(sentence.front() - 'a' + 'A');
  return sentence + ".";
}

}  // namespace syzygy::migration
