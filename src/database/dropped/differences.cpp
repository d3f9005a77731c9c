#include "dropped/differences.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>
#include <utility>

#include "base/join.h"
#include "db/quote.h"
#include "dropped/protection.h"
#include "dropped/references.h"
#include "migration/sql/editing/clause_text.h"

namespace syzygy::dropped {
namespace {

using migration::sql_name;

// The newer release goes on writing until the script runs, so rows may violate the statement by then.
std::string unless_violated(const std::string& statement, const std::string& instead) {
  return fmt::format(
      "DO $restore$ BEGIN\n    {};\n  EXCEPTION WHEN integrity_constraint_violation THEN\n    {}RAISE WARNING '%', "
      "SQLERRM;\n  END $restore$",
      statement, instead.empty() ? "" : instead + ";\n    ");
}

// What ON DELETE would have done to the rows whose parent is deleted before the script runs. Empty if nothing.
std::string orphans_statement(const Reference& reference, const LiveTable& table, bool may_delete) {
  std::vector<std::string> values;
  std::string cleared;
  for (const std::string& name : reference.columns) {
    values.push_back("child." + sql_name(name));
    const LiveColumn* const live = table.column(name);
    if (live != nullptr && !live->not_null) append_item(cleared, ", ", sql_name(name) + " = NULL");
  }
  const std::string where = fmt::format("WHERE num_nulls({}) = 0 AND NOT {}", join_text(values, ", "),
                                        reference.found_in(sql_name(reference.parent), values));
  if (reference.on_delete == "CASCADE" && may_delete) return fmt::format("DELETE FROM {} child {}", table.sql, where);
  if (reference.on_delete != "SET NULL" || cleared.empty()) return "";
  return fmt::format("UPDATE {} child SET {} {}", table.sql, cleared, where);
}

struct Differences {
  StatementGroups harmless;  // to the release that is serving
  std::vector<KeptDefinition> indexes;
  Statements script;
  std::vector<std::string> notes;
};

class Comparison {
 public:
  Comparison(CopySession& session, const std::vector<Copy>& copies, const Copy& copy, const Destination& destination,
             const LiveTable& table)
      : session_(session), copies_(copies), copy_(copy), destination_(destination), table_(table) {}

  // The script is in an order in which it can run.
  Result<Differences> run() && {
    const KeptColumn* const column = destination_.column;
    const bool has_own_name = destination_.name == (column != nullptr ? column->name : copy_.table);
    if (destination_.is_new || (has_own_name && (was_dropped_ || copy_.loss == "convert"))) {
      for (const KeptColumn& kept : copy_.columns) {
        if (column == nullptr || column == &kept) SYZYGY_TRY(compare_column(kept));
      }
      if (column == nullptr) compare_table(has_own_name);
    }
    // The rest is written for the original name, and a copy of whole rows does not say which is one column's.
    if (!has_own_name || (column != nullptr && !column->is_lost)) return std::move(found_);
    SYZYGY_TRY(find_other_losses());
    if (column != nullptr && was_dropped_) add_together(missing_policies(copy_, copy_.policies, table_));
    compare_indexes();
    for (const KeptDefinition& constraint : copy_.constraints) SYZYGY_TRY(compare_constraint(constraint));
    if (was_dropped_) compare_replication();
    SYZYGY_TRY(compare_triggers());
    if (!was_dropped_) return std::move(found_);
    SYZYGY_TRY(compare_views());
    for (const KeptDefinition& policy : copy_.dependent_policies) SYZYGY_TRY(compare_dependent_policy(policy));
    return std::move(found_);
  }

 private:
  [[nodiscard]] std::string alter_table() const { return "ALTER TABLE " + table_.sql; }

  void add_later(const StatementGroups& groups) {
    for (const Statements& group : groups) std::ranges::copy(group, std::back_inserter(found_.script));
  }

  // Statements that need another dropped object wait for its restore, whose script has them too.
  void add_together(const Statements& statements) {
    for (const std::string& statement : statements) {
      if (const std::string needed = first_named(statement, absent_); !needed.empty())
        return leave_out(statements.back(), needed);
    }
    add_later({statements});
  }

  void leave_out(const std::string& statement, const std::string& needed) {
    found_.notes.push_back(fmt::format("Not possible without {}: {};", needed, statement));
  }

  void note_redefined(std::string_view kind, const KeptDefinition& kept) {
    found_.notes.push_back(fmt::format("The {} {} has another definition now. It was: {}", kind, kept.name, kept.text));
  }

  static std::string first_named(const std::string& sql, const std::set<std::string>& names) {
    if (names.empty()) return "";
    const std::set<std::string> used = migration::references_in(sql).names;
    const auto found = std::ranges::find_first_of(names, used);
    return found == names.end() ? "" : *found;
  }

  // `lookup` is to_regclass or the like.
  Result<bool> exists(std::string_view lookup, const std::string& name) {
    const auto found = SYZYGY_TRY(session_.read("find an object", fmt::format("select {}($1)", lookup), {name}));
    return !found.front().front().empty();
  }

  Result<void> find_other_losses() {
    for (const Copy& other : copies_) {
      const bool is_same_table = other.original_sql() == copy_.original_sql();
      if (other.loss != "drop" || &other == &copy_) continue;
      if (const KeptColumn* const column = other.only_column(); column != nullptr && is_same_table) {
        others_.insert(column->name);
        if (table_.column(column->name) == nullptr) absent_.insert(column->name);
      } else if (other.is_of_dropped_table() && !is_same_table) {
        others_.insert(other.table);
        const bool is_back = SYZYGY_TRY(exists("to_regclass", other.original_sql()));
        if (!is_back && other.table != copy_.table && table_.column(other.table) == nullptr)
          absent_.insert(other.table);
      }
    }
    return {};
  }

  Result<void> compare_column(const KeptColumn& kept) {
    const LiveColumn* const found =
        destination_.column != nullptr ? table_.column(destination_.name) : table_.successor_of(copy_, kept);
    const KeptColumn* const live = found == nullptr ? nullptr : live_.column(found->name);
    if (live == nullptr) return {};
    const std::string alter = alter_table() + " ALTER COLUMN " + sql_name(live->name);
    if (live->type != kept.type && destination_.is_new) {
      found_.script.push_back(alter + " TYPE " + kept.type);
    } else if (live->type != kept.type || live->collation != kept.collation) {
      found_.notes.push_back(fmt::format("{} had the type {}{}{}.", live->name, kept.type,
                                         kept.collation.empty() ? "" : " COLLATE ", kept.collation));
    }
    if (!kept.generated.empty() && live->generated.empty())
      found_.notes.push_back(live->name + " was generated as " + kept.generated + ", and is now an ordinary column.");
    if (kept.not_null && !live->not_null) found_.script.push_back(unless_violated(alter + " SET NOT NULL", ""));
    if (!kept.not_null && live->not_null && live->identity.empty()) found_.script.push_back(alter + " DROP NOT NULL");
    if (kept.default_value.empty() && !live->default_value.empty()) found_.script.push_back(alter + " DROP DEFAULT");

    KeptColumn harmless;
    KeptColumn later = kept;
    later.comment.clear();
    if (live->comment.empty()) harmless.comment = kept.comment;
    if (live->default_value == kept.default_value || !live->identity.empty()) later.default_value.clear();
    if (live->sequence || (later.default_value.empty() && kept.identity.empty())) later.sequence.reset();
    if (live->default_value.empty() && !later.sequence) std::swap(harmless.default_value, later.default_value);
    std::erase_if(later.grants,
                  [&](const KeptGrant& grant) { return !was_dropped_ || is_granted(live->grants, grant); });
    ColumnPlace place{table_.sql, table_.owner, live->name};
    if (later.sequence) place.has_sequence = SYZYGY_TRY(exists("to_regclass", later.sequence->name));
    std::ranges::move(column_attributes(harmless, place), std::back_inserter(found_.harmless));
    add_later(column_attributes(later, place));
    return {};
  }

  void compare_table(bool has_own_name) {
    if (live_.owner != copy_.owner) found_.script.push_back(alter_table() + " OWNER TO " + copy_.owner);
    if (live_.comment.empty() && !copy_.comment.empty()) found_.harmless.push_back({table_comment(copy_, table_.sql)});
    std::vector<KeptGrant> grants = copy_.grants;
    std::erase_if(grants, [&](const KeptGrant& grant) { return is_granted(live_.grants, grant); });
    add_later(grant_statements(grants, "ON " + table_.sql));
    add_later({missing_policies(copy_, copy_.policies, table_)});
    if (!copy_.partition_key.empty() && live_.partition_key.empty())
      found_.notes.push_back("It was partitioned by " + copy_.partition_key + ", and is now one table.");
    if (!has_own_name || copy_.parent.empty() || !live_.parent.empty()) return;
    found_.script.push_back(
        copy_.partition_bound.empty()
            ? alter_table() + " INHERIT " + copy_.parent
            : fmt::format("ALTER TABLE {} ATTACH PARTITION {} {}", copy_.parent, table_.sql, copy_.partition_bound));
  }

  // For a copy of 0.3.0, every index is in the script.
  void compare_indexes() {
    for (const KeptDefinition& index : copy_.indexes) {
      const auto is_same = [&](const KeptDefinition& one) {
        return one.text == index.text && one.is_unique == index.is_unique;
      };
      // That of a partition's key is listed too.
      const bool is_of_constraint = std::ranges::count(copy_.constraints, index.name, &KeptDefinition::name) > 0;
      if (is_of_constraint || std::ranges::any_of(live_.indexes, is_same)) continue;
      const std::string statement =
          create_index(index, table_.sql, first_named(index.text, others_).empty() ? "" : "IF NOT EXISTS ");
      if (std::ranges::count(live_.indexes, index.name, &KeptDefinition::name) > 0) {
        note_redefined("index", index);
      } else if (!index.is_unique && was_dropped_ && copy_.is_fully_described && live_.partition_key.empty()) {
        found_.indexes.push_back(index);
      } else {
        add_together({index.is_unique && !is_unwritten() ? unless_violated(statement, "") : statement});
      }
    }
  }

  Result<void> compare_constraint(const KeptDefinition& constraint) {
    const auto has = [&](std::string KeptDefinition::* field) {
      return std::ranges::any_of(live_.constraints, [&](const KeptDefinition& one) {
        return one.table == constraint.table && one.*field == constraint.*field;
      });
    };
    if (has(&KeptDefinition::text)) return {};
    if (has(&KeptDefinition::name)) {
      note_redefined("constraint", constraint);
      return {};
    }
    const std::optional<Reference> reference = reference_of(constraint);
    const bool may_be_unvalidated = reference || constraint.text.starts_with("CHECK");
    // The script of another restore may add it first.
    const bool is_shared =
        may_be_unvalidated && !first_named(constraint.table + " " + constraint.text, others_).empty();
    const std::string name = sql_name(constraint.name);
    const std::string add =
        fmt::format("ALTER TABLE {} {}ADD CONSTRAINT {} {}", constraint.table.empty() ? table_.sql : constraint.table,
                    is_shared ? "DROP CONSTRAINT IF EXISTS " + name + ", " : "", name, constraint.text);
    Statements statements;
    if (reference) {
      const std::string other = constraint.table.empty() ? sql_name(reference->parent) : constraint.table;
      if (const bool has_other = SYZYGY_TRY(exists("to_regclass", other)); !has_other) {
        leave_out(add, other);
        return {};
      }
      // A parent that is still to be restored would make every row an orphan.
      if (constraint.table.empty() && was_dropped_ && copy_.is_fully_described &&
          unrestored_parent(copies_, copy_, *reference) == nullptr)
        statements.push_back(orphans_statement(*reference, table_, is_unwritten()));
      std::erase(statements, "");
      if (!statements.empty()) statements.insert(statements.begin(), "SET LOCAL row_security = off");
    }
    const bool may_fail = (reference || !is_unwritten()) && !add.ends_with(" NOT VALID");
    statements.push_back(may_fail ? unless_violated(add, may_be_unvalidated ? add + " NOT VALID" : "") : add);
    add_together(statements);
    return {};
  }

  // An identity by index needs that unique index, which may be in the script.
  void compare_replication() {
    const std::string& identity = copy_.replica_identity;
    const bool is_by_index = identity.starts_with("USING");
    if (!identity.empty() && live_.replica_identity.empty() && (is_by_index || destination_.column == nullptr)) {
      const std::string statement = alter_table() + " REPLICA IDENTITY " + identity;
      if (is_by_index) found_.script.push_back(statement);
      if (!is_by_index) found_.harmless.push_back({statement});
    }
    for (const KeptDefinition& member : copy_.publications) {
      const auto live = std::ranges::find(live_.publications, member.name, &KeptDefinition::name);
      if (live == live_.publications.end()) {
        add_together({fmt::format("ALTER PUBLICATION {} ADD TABLE {}{}{}", sql_name(member.name), table_.sql,
                                  member.text.empty() ? "" : " ", member.text)});
      } else if (live->text != member.text) {
        note_redefined("publication", member);
      }
    }
  }

  Result<void> compare_triggers() {
    for (const KeptDefinition& function : copy_.functions) {
      const bool is_there = SYZYGY_TRY(exists("to_regprocedure", function.name));
      if (!is_there && was_dropped_) found_.script.push_back(function.text);
    }
    for (const std::string& trigger : copy_.triggers) {
      if (std::ranges::count(live_.triggers, trigger) == 0) add_together({trigger});
    }
    return {};
  }

  // If one was redefined, all are replaced, because the others may depend on it.
  Result<void> compare_views() {
    std::vector<const KeptView*> missing;
    std::vector<const KeptView*> existing;
    bool is_redefined = false;
    for (const KeptView& view : copy_.views) {
      const auto live = std::ranges::find(live_.views, view.name, &KeptView::name);
      if (const std::string needed = first_named(view.text, absent_); !needed.empty()) {
        found_.notes.push_back(fmt::format("The view {} also needs {}, and returns with it.", view.name, needed));
        absent_.insert(view.bare_name);
        continue;
      }
      const bool is_there = SYZYGY_TRY(exists("to_regclass", view.name));
      (is_there ? existing : missing).push_back(&view);
      is_redefined = is_redefined || (is_there && (live == live_.views.end() || live->text != view.text));
    }
    if (is_redefined) std::ranges::copy(existing, std::back_inserter(missing));
    if (missing.empty()) return {};
    std::ranges::sort(missing);
    for (const KeptView* view : std::views::reverse(missing)) {
      if (is_redefined || !others_.empty()) found_.script.push_back("DROP " + view->kind + " IF EXISTS " + view->name);
    }
    const auto grantees = SYZYGY_TRY(session_.read("read the default privileges", kDefaultGranteesQuery));
    for (const KeptView* view : missing) add_later({view_statements(*view, grantees.front().front())});
    return {};
  }

  // It stays out of the script: the other table may have been given other protection since.
  Result<void> compare_dependent_policy(const KeptDefinition& policy) {
    const auto is_same = [&](const KeptDefinition& one) {
      return one.table == policy.table && one.name == policy.name;
    };
    if (std::ranges::any_of(live_.dependent_policies, is_same)) return {};
    const auto namesake = SYZYGY_TRY(
        session_.read("find a policy", "select from pg_policy where polrelid = to_regclass($1) and polname = $2",
                      {policy.table, policy.name}));
    const std::string named = sql_name(policy.name) + " ON " + policy.table;
    found_.notes.push_back(fmt::format(
        "The policy {} of table {} depended on {} and has been {}, so roles may see or change other rows than before. "
        "To recreate the original policy, run this after any script below: {}CREATE POLICY {} {};",
        policy.name, policy.table, copy_.name_of(destination_.column != nullptr ? destination_.name : ""),
        namesake.empty() ? "dropped" : "replaced", namesake.empty() ? "" : "DROP POLICY " + named + "; ", named,
        policy.text));
    return {};
  }

  // No release that is serving knows a dropped table.
  [[nodiscard]] bool is_unwritten() const { return destination_.column == nullptr && was_dropped_; }

  CopySession& session_;
  const std::vector<Copy>& copies_;
  const Copy& copy_;
  const Destination& destination_;
  const LiveTable& table_;
  const Copy& live_ = table_.described;
  const bool was_dropped_ = copy_.loss == "drop";
  std::set<std::string> others_;  // the names of the other dropped tables, and of this table's dropped columns
  std::set<std::string> absent_;  // those of them that have not been restored
  Differences found_;
};

// An interrupted or failed build leaves an invalid index.
Result<void> build_index(CopySession& session, const LiveTable& table, const KeptDefinition& index) {
  const auto drop_invalid = [&]() -> Result<void> {
    const auto invalid = SYZYGY_TRY(session.read(
        "find an index",
        "select oid::regclass from pg_index join pg_class on oid = indexrelid where indrelid = $1 and relname = $2 "
        "and not indisvalid",
        {table.oid, index.name}));
    if (!invalid.empty())
      SYZYGY_TRY(session.attempt_alone("drop an index", "DROP INDEX CONCURRENTLY " + invalid[0][0]));
    return {};
  };
  SYZYGY_TRY(drop_invalid());
  SYZYGY_TRY(session.attempt_alone("create an index", create_index(index, table.sql, "CONCURRENTLY ")));
  return drop_invalid();
}

}  // namespace

Result<void> recreate_dependents(CopySession& session, const std::vector<Copy>& copies, const Copy& copy,
                                 const Destination& destination, Restored& restored) {
  LiveTable table = SYZYGY_TRY(require_table(session, destination.table));
  Differences found = SYZYGY_TRY(Comparison(session, copies, copy, destination, table).run());
  if (!found.harmless.empty() || !found.indexes.empty()) {
    for (const Statements& group : found.harmless) {
      const auto recreate = [&]() -> db::Sql<void> {
        SYZYGY_TRY(session.prepare_to_alter(table.sql));
        return apply_groups(session, {group});
      };
      SYZYGY_TRY(session.write("recreate a definition", recreate));
    }
    for (const KeptDefinition& index : found.indexes) SYZYGY_TRY(build_index(session, table, index));
    table = SYZYGY_TRY(require_table(session, destination.table));
    found = SYZYGY_TRY(Comparison(session, copies, copy, destination, table).run());
  }
  // In the script, these would make the rest fail too.
  for (const KeptDefinition& index : found.indexes)
    found.harmless.push_back({create_index(index, table.sql, "CONCURRENTLY ")});
  for (const Statements& group : found.harmless)
    found.notes.push_back("The server refused: " + join_text(group, "; ") + ";");
  restored.not_recreated = std::move(found.script);
  std::ranges::move(found.notes, std::back_inserter(restored.notes));
  return {};
}

}  // namespace syzygy::dropped
