#include "migration/rewrite/write/steps_binding.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/join.h"
#include "base/sha256.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/schema/replay.h"
#include "migration/schema/table_facts.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// What a migration finds when it starts.
struct FoundTables {
  std::string digest;
  bool loses_dependent = false;  // its steps replace a column without one of its indexes or constraints
  bool has_unforeseen_key = false;
};

std::string binding_digest(const std::string& text) { return sha256_hex(text).substr(0, StepsBinding::kDigits); }

bool steps_mention(const Migration& migration, std::string_view text) {
  const auto mentions = [&](const GeneratedStep& step) { return step.up.text.contains(text); };
  return migration.steps_file && std::ranges::any_of(migration.steps_file->steps, mentions);
}

// The index or constraint itself, or its copy for a renamed column.
bool steps_name(const Migration& migration, const Dependent& dependent) {
  constexpr int kStringsInBlock = 2;
  const std::array names{dependent.name, made_name({"syzygy", dependent.name, "copy"})};
  const auto has_name = [&](const GeneratedStep& step) { return has_any_name(step.up.text, names, kStringsInBlock); };
  return migration.steps_file && std::ranges::any_of(migration.steps_file->steps, has_name);
}

FoundTables found_by(Dialect dialect, const Migration& migration, const Schema& before) {
  const auto statements = statements_of(dialect, migration.up).value_or(std::vector<Statement>{});
  const std::vector<Analysis> analyses = analyses_of(dialect, statements, before, migration.schema);
  FoundTables found{binding_digest(join_text(table_facts(dialect, statements, analyses, before), "\n"))};
  for (const Analysis& analysis : analyses) {
    for (const Action& action : analysis.actions) {
      if (!action.is<op::AlterColumnType, op::RenameColumn>()) continue;
      const bool is_replaced = steps_mention(migration, made_name({action.part, "syzygy_new"}));
      for (const Dependent& one : before.dependents_of(action.object, action.part)) {
        if (steps_name(migration, one)) continue;
        found.loses_dependent = found.loses_dependent || is_replaced;
        found.has_unforeseen_key = found.has_unforeseen_key || one.is_unique();
      }
    }
  }
  return found;
}

// A replay that keeps the attachments of some tables only. Those of all tables would cost a second parse of most
// statements.
class NarrowReplay {
 public:
  explicit NarrowReplay(Dialect dialect) : dialect_(dialect) {}

  void watch_tables_of(const Migration& migration) {
    const auto statements = statements_of(dialect_, migration.up).value_or(std::vector<Statement>{});
    for (const Analysis& analysis : analyses_of(dialect_, statements, schema_)) {
      for (const Action& action : analysis.actions) {
        if (!action.table().name.empty()) watched_.insert(action.table().name);
      }
    }
  }

  void apply(const Migration& migration) {
    const auto statements = statements_of(dialect_, migration.up);
    if (!statements || dialect_ != Dialect::kPostgres) {
      schema_.forget_attachments();
      replay(dialect_, statements, schema_, migration.schema);
      return;
    }
    schema_.begin_migration();
    const std::vector<Analysis> analyses = analyses_of(dialect_, *statements, schema_, migration.schema);
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      if (may_attach(analyses[i])) {
        schema_.apply((*statements)[i].text, analyses[i]);
      } else {
        schema_.apply(analyses[i]);
      }
    }
  }

  [[nodiscard]] const Schema& schema() const { return schema_; }

 private:
  // Also if it may remove or replace an attachment, which needs no mention of its table.
  [[nodiscard]] bool may_attach(const Analysis& analysis) const {
    const auto is_watched = [&](const ObjectName& object) { return watched_.contains(object.name); };
    const auto may_matter = [&](const Action& action) {
      // Steps files store a digest of the result, so this list cannot follow has_unknown_effects().
      return is_watched(action.table()) || (action.is<op::View>() && replaces(action)) ||
             action.is<op::Drop, op::RenameObject, op::SetSchema, op::CreateOther, op::AlterOther, op::Opaque>();
    };
    return std::ranges::any_of(analysis.names, is_watched) || std::ranges::any_of(analysis.actions, may_matter);
  }

  Dialect dialect_;
  std::set<std::string> watched_;  // names without their schema
  Schema schema_;
};

// By the path of the migration.
std::map<std::string, FoundTables> tables_found(Dialect dialect, std::span<const Migration> directory,
                                                const MigrationFilter& chosen) {
  NarrowReplay history(dialect);
  std::vector<const Migration*> wanted;
  for (const Migration& migration : directory) {
    if (!chosen(migration)) continue;
    wanted.push_back(&migration);
    history.watch_tables_of(migration);
  }
  std::map<std::string, FoundTables> found;
  const Migration* next = directory.data();
  for (const Migration* migration : wanted) {
    for (; next != migration; ++next) history.apply(*next);
    found.emplace(migration->up.path, found_by(dialect, *migration, history.schema()));
  }
  return found;
}

}  // namespace

std::map<std::string, std::string> digests_of_tables(Dialect dialect, std::span<const Migration> directory,
                                                     const MigrationFilter& chosen) {
  std::map<std::string, std::string> digests;
  for (const auto& [path, found] : tables_found(dialect, directory, chosen)) digests.emplace(path, found.digest);
  return digests;
}

std::string digest_of_earlier(std::span<const Migration> directory, const Migration& migration) {
  const auto checksum = [](const Migration& one) -> const std::string& { return one.up.content; };
  return binding_digest(join_text(std::span(directory.data(), &migration), " ", checksum));
}

bool has_current_steps(const Migration& migration) {
  return migration.steps_file && !migration.steps_file->refusal && !migration.steps_file->edited;
}

std::set<std::string> with_stale_steps(Dialect dialect, std::span<const Migration> directory,
                                       const MigrationFilter& chosen) {
  const auto may_be_stale = [&](const Migration& one) {
    if (!has_current_steps(one) || !chosen(one)) return false;
    const std::optional<StepsBinding>& binding = one.steps_file->binding;
    return binding ? binding->earlier != digest_of_earlier(directory, one) : steps_mention(one, "_syzygy_new");
  };
  const std::map<std::string, FoundTables> found = tables_found(dialect, directory, may_be_stale);
  std::set<std::string> stale;
  for (const Migration& migration : directory) {
    const auto now = found.find(migration.up.path);
    if (now == found.end()) continue;
    const std::optional<StepsBinding>& binding = migration.steps_file->binding;
    if (binding ? binding->tables != now->second.digest : now->second.loses_dependent) stale.insert(now->first);
  }
  return stale;
}

std::set<std::string> with_other_tables(Dialect dialect, std::span<const Migration> before,
                                        std::span<const Migration> now, const MigrationFilter& chosen) {
  const std::map<std::string, FoundTables> earlier = tables_found(dialect, before, chosen);
  std::set<std::string> paths;
  for (const auto& [path, found] : tables_found(dialect, now, chosen)) {
    if (earlier.contains(path) && earlier.at(path).digest != found.digest) paths.insert(path);
  }
  return paths;
}

bool has_unforeseen_key(Dialect dialect, std::span<const Migration> directory, const Migration& migration) {
  const auto is_it = [&](const Migration& one) { return &one == &migration; };
  return tables_found(dialect, directory, is_it).at(migration.up.path).has_unforeseen_key;
}

}  // namespace syzygy::migration
