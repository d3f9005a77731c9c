#include "dropped/column_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/name.h"
#include "base/shell.h"
#include "db/quote.h"
#include "dropped/copies.h"
#include "dropped/definitions.h"
#include "dropped/destination.h"
#include "dropped/filler.h"
#include "dropped/protection.h"

namespace syzygy::dropped {
namespace {

constexpr std::uint64_t kRewrittenBytesMax = std::uint64_t{1} << 20;  // under an exclusive lock

// REINDEX CONCURRENTLY keeps the constraint, and pg_upgrade the index. ALTER COLUMN ... TYPE keeps neither.
constexpr std::string_view kSameKeyQuery = R"sql(select /* syzygy */ exists (select from pg_index
  left join pg_constraint k on conrelid = indrelid and conindid = indexrelid
  where indrelid = {} and (indexrelid::text = {} or k.oid::text = {})))sql";

constexpr std::string_view kRestartedQuery =
    R"sql(select /* syzygy */ ({compares_storage} and relfilenode::text <> {storage})
  or case when has_sequence_privilege(oid, 'select, usage')
    then coalesce(pg_sequence_last_value(oid) {behind} nullif({last_value}, '')::bigint, {last_value} <> '') end
from pg_class where oid = {sequence}::regclass)sql";

// Adding a column of a domain that has constraints would rewrite the table.
constexpr std::string_view kUnconstrainedTypeQuery = R"sql(with /* syzygy */ recursive chain (id, type, depth) as (
  select {0}::regtype::oid, {0}::text, 0
  union all select typbasetype, format_type(typbasetype, typtypmod), depth + 1 from chain join pg_type on oid = id where typtype = 'd')
select type from chain where depth > (select coalesce(max(depth), -1) from chain join pg_type on oid = id
  where typnotnull or exists (select from pg_constraint where contypid = id)) order by depth limit 1)sql";

constexpr std::string_view kHeirQuery = R"sql(with /* syzygy */ recursive heirs (id) as (
  select {}::oid union select inhrelid from pg_inherits join heirs on inhparent = id)
select attrelid::regclass from pg_attribute join heirs on attrelid = id where attname = {} limit 1)sql";

constexpr std::string_view kCountQuery = R"sql(select /* syzygy */ count(*) filter (where syzygy_live and {writes}),
  count(*) filter (where syzygy_live and {differs} and not ({writes})), count(*) filter (where syzygy_live is null),
  (select count(*) from {table}) - count(syzygy_live)
from {copy} kept left join (select true as syzygy_live, {columns} from {table}) live on {key})sql";

std::string is_identical(const std::string& left, const std::string& right) {
  return fmt::format("pg_catalog.record_image_eq(row({}), row({}))", left, right);
}

class ColumnRestore {
 public:
  ColumnRestore(CopySession& session, const Copy& copy, const KeptColumn& column, const RestoreOptions& options)
      : session_(session), copy_(copy), column_(column), options_(options) {}

  Result<Restored> run(const RestoreObserver& observer) {
    SYZYGY_TRY(find_table());
    SYZYGY_TRY(find_key());
    SYZYGY_TRY(options_.into_existing ? choose_existing() : choose_new());
    SYZYGY_TRY(require_protection(copy_, table_, &column_, name_));
    SYZYGY_TRY(require_fit(session_, copy_, column_, target_.type));
    const bool skips_triggers = SYZYGY_TRY(must_skip_triggers(session_, table_, target_.name, options_));
    restored_.forecast = SYZYGY_TRY(forecast());
    if (observer.on_forecast) observer.on_forecast(restored_.forecast);
    if (options_.dry_run) return std::move(restored_);

    if (!restored_.forecast.resumes) SYZYGY_TRY(filler_.start([&] { return add_column(); }));
    const std::string update =
        fmt::format("update /* syzygy */ {} live set {} = {} from {} kept where {} and {}", table_.rows_sql,
                    db::quoted_identifier(target_.name), value(), copy_.sql(), key_, writes());
    SYZYGY_TRY(filler_.fill({.statement = update, .skips_triggers = skips_triggers}, observer));
    SYZYGY_TRY(filler_.finish([&] { return options_.into_existing ? db::Sql<void>{} : publish(); }));
    list_the_rest();
    return std::move(restored_);
  }

 private:
  [[nodiscard]] std::string object() const { return escape_controls(copy_.name_of(column_.name)); }
  [[nodiscard]] std::string alter_table() const { return "ALTER TABLE " + table_.sql; }
  [[nodiscard]] std::string alter_column() const {
    return alter_table() + " ALTER COLUMN " + migration::sql_name(name_);
  }
  [[nodiscard]] std::string value() const { return kept_value(column_, target_.type); }
  [[nodiscard]] std::string current() const { return "live." + db::quoted_identifier(target_.name); }

  [[nodiscard]] std::string has_kept_value() const {
    return "kept." + db::quoted_identifier(column_.name) + " is not null";
  }

  // A NULL is not converted, because a domain may reject it.
  [[nodiscard]] std::string differs() const {
    if (!options_.into_existing) return has_kept_value();
    return fmt::format("case when {} then not {} else pg_catalog.num_nonnulls({}) = 1 end", has_kept_value(),
                       is_identical(current(), value()), current());
  }

  [[nodiscard]] std::string writes() const {
    if (!options_.into_existing) return has_kept_value();
    std::string is_free = "pg_catalog.num_nulls(" + current() + ") = 1";
    if (!target_.constant.empty())
      is_free += " or " + is_identical(current(), "(" + target_.constant + ")::" + target_.type);
    return fmt::format("({}) and {}{}", is_free, differs(), target_.not_null ? " and " + has_kept_value() : "");
  }

  // The table may have been renamed since.
  Result<void> find_table() {
    std::optional<LiveTable> found;
    if (copy_.has_original_oids) found = SYZYGY_TRY(read_table(session_, db::quoted_literal(copy_.relation)));
    if (!found) found = SYZYGY_TRY(read_table(session_, table_named(copy_.original_sql())));
    if (!found) {
      return refusal("RESTORE_NO_DESTINATION", "the table of " + object() +
                                                   " no longer exists; restore it first, or "
                                                   "read the values from " +
                                                   copy_.sql());
    }
    table_ = std::move(*found);
    return {};
  }

  // Empty if the key identifies the same rows as when the copy was taken, as far as the catalog shows.
  Result<std::string> change_of_key(const KeptKey& key, const std::vector<const LiveColumn*>& live) {
    const std::vector<const KeptColumn*> kept = copy_.key_columns();
    if (copy_.has_original_oids) {
      const auto same = SYZYGY_TRY(session_.read(
          "read the table's key",
          fmt::format(kSameKeyQuery, table_.oid, db::quoted_literal(key.index), db::quoted_literal(key.constraint))));
      if (same.front().front() != "t") return "replaced";
    }
    for (std::size_t i = 0; i < kept.size(); ++i) {
      if (live[i]->type != kept[i]->type) return "replaced";
      const std::optional<KeptSequence>& sequence = kept[i]->sequence;
      if (!sequence || live[i]->sequence.empty()) continue;
      const auto restarted = SYZYGY_TRY(
          session_.read("read the key's sequence",
                        fmt::format(kRestartedQuery, fmt::arg("sequence", db::quoted_literal(live[i]->sequence)),
                                    fmt::arg("compares_storage", copy_.has_original_oids),
                                    fmt::arg("storage", db::quoted_literal(sequence->storage)),
                                    fmt::arg("behind", sequence->ascends ? "<" : ">"),
                                    fmt::arg("last_value", db::quoted_literal(sequence->last_value)))));
      if (restarted.front().front() == "t") return "restarted";
    }
    return "";
  }

  Result<void> find_key() {
    for (const KeptColumn* kept : copy_.key_columns()) live_key_.push_back(table_.successor_of(copy_, *kept));
    const std::string by_hand = "the values are in " + copy_.sql();
    key_ = SYZYGY_TRY(key_condition(session_, copy_, table_, live_key_));
    if (key_.empty() || !copy_.key) {
      return refusal("RESTORE_KEY_CHANGED", "the table of " + object() +
                                                " no longer has the unique key that it had "
                                                "when the copy was taken, so nothing was restored; " +
                                                by_hand);
    }
    if (options_.has_same_key) return {};
    const std::string change = SYZYGY_TRY(change_of_key(*copy_.key, live_key_));
    if (change.empty()) return {};
    return refusal("RESTORE_KEY_CHANGED",
                   "the key of " + escape_controls(table_.sql) + " has been " + change +
                       " since the copy was taken, so values could reach the wrong rows. If every key still identifies "
                       "the same row, pass --same-key. Otherwise, " +
                       by_hand);
  }

  Result<void> choose_existing() {
    const LiveColumn* const existing = table_.column(name_);
    if (existing == nullptr || existing->is_generated || std::ranges::count(live_key_, existing) > 0) {
      return refusal("RESTORE_NO_DESTINATION", escape_controls(table_.sql + " has no column " + name_) +
                                                   " that can be filled; without --into-existing, a new one is added");
    }
    target_ = *existing;
    return {};
  }

  Result<void> choose_new() {
    if (table_.column(name_) != nullptr) {
      return refusal("RESTORE_EXISTS",
                     escape_controls(table_.sql + " already has a column " + name_ +
                                     ". To fill it where it is NULL or has its constant default, pass --into-existing. "
                                     "To restore the values beside it, pass --as " +
                                     for_shell(name_ + "_before")));
    }
    const auto heirs = SYZYGY_TRY(
        session_.read("read the child tables", fmt::format(kHeirQuery, table_.oid, db::quoted_literal(name_))));
    if (!heirs.empty()) {
      return refusal("RESTORE_EXISTS",
                     escape_controls(fmt::format("the child table {} already has a column {}. Run this, and then pass "
                                                 "--into-existing: {} ADD COLUMN {} {};",
                                                 heirs.front().front(), name_, alter_table(),
                                                 migration::sql_name(name_), column_.type)));
    }
    SYZYGY_TRY(require_types(session_, {&column_}));
    if (!table_.root.empty()) {
      return refusal("RESTORE_NO_DESTINATION",
                     escape_controls(fmt::format("{} is a partition, and cannot have a column of its own. Run this, "
                                                 "and then pass --into-existing: ALTER TABLE {} ADD COLUMN {} {};",
                                                 table_.sql, table_.root, migration::sql_name(name_), column_.type)));
    }
    if (table_.is_published) {
      return refusal(
          "RESTORE_PUBLISHED",
          escape_controls(fmt::format(
              "{} is published, and a subscriber stops at a column that it lacks. Run this on each subscriber "
              "that lacks it, then here, and then pass --into-existing: {} ADD COLUMN {} {};",
              table_.sql, alter_table(), migration::sql_name(name_), column_.type)));
    }
    const auto type = SYZYGY_TRY(
        session_.read("find a type", fmt::format(kUnconstrainedTypeQuery, db::quoted_literal(column_.type))));
    target_.name = staging_column(copy_);
    target_.type = type.front().front();
    return {};
  }

  Result<RestoreForecast> forecast() {
    std::string columns = options_.into_existing ? db::quoted_identifier(target_.name) + ", " : "";
    for (const LiveColumn* one : live_key_) columns += db::quoted_identifier(one->name) + ", ";
    const auto counted = SYZYGY_TRY(
        session_.read("count the values",
                      fmt::format(kCountQuery, fmt::arg("writes", writes()), fmt::arg("differs", differs()),
                                  fmt::arg("table", table_.rows_sql), fmt::arg("copy", copy_.sql()),
                                  fmt::arg("key", key_), fmt::arg("columns", columns.substr(0, columns.size() - 2)))));
    const auto count = [&](std::size_t index) { return std::strtoull(counted.front()[index].c_str(), nullptr, 10); };
    return RestoreForecast{.destination = table_.name + "." + name_,
                           .changed = count(0),
                           .occupied = count(1),
                           .deleted = count(2),
                           .added = count(3),
                           .resumes = filler_.can_resume() && table_.column(target_.name) != nullptr};
  }

  // DEFAULT NULL overrides that of a domain.
  db::Sql<void> add_column() {
    if (options_.into_existing) return {};
    SYZYGY_TRY(session_.prepare_to_alter(table_.sql));
    return session_.execute(fmt::format("{} ADD COLUMN {} {}{} DEFAULT NULL", alter_table(),
                                        db::quoted_identifier(target_.name), target_.type,
                                        column_.collation.empty() ? "" : " COLLATE " + column_.collation));
  }

  db::Sql<void> publish() {
    ColumnPlace place{table_.sql, table_.owner, name_};
    place.has_sequence = SYZYGY_TRY(has_sequence(session_, column_));
    StatementGroups groups = column_attributes(column_, place);
    restored_.not_recreated.clear();
    if (target_.type != column_.type) {
      const std::string retype = alter_column() + " TYPE " + column_.type;
      if (table_.bytes <= kRewrittenBytesMax) groups.insert(groups.begin(), {retype});
      if (table_.bytes > kRewrittenBytesMax) restored_.not_recreated.push_back(retype);
    }
    if (column_.not_null) restored_.not_recreated.push_back(alter_column() + " SET NOT NULL");

    SYZYGY_TRY(session_.prepare_to_alter(table_.sql));
    SYZYGY_TRY(session_.execute(fmt::format("{} RENAME COLUMN {} TO {}", alter_table(),
                                            db::quoted_identifier(target_.name), db::quoted_identifier(name_))));
    SYZYGY_TRY(session_.execute(alter_column() + " DROP DEFAULT"));
    return apply_groups(session_, groups, restored_.not_recreated);
  }

  void list_the_rest() {
    if (!column_.generated.empty())
      restored_.notes.push_back("It was generated as " + column_.generated + ", and is now an ordinary column.");
    // They are written for the original name, and a copy of whole rows does not say which are this column's.
    if (name_ != column_.name || !column_.is_lost) return;
    std::ranges::move(missing_policies(copy_, copy_.policies, table_), std::back_inserter(restored_.not_recreated));
    std::ranges::move(remaining_definitions(copy_, table_.parts), std::back_inserter(restored_.not_recreated));
  }

  CopySession& session_;
  const Copy& copy_;
  const KeptColumn& column_;
  const RestoreOptions& options_;
  const std::string name_ = options_.as.empty() ? column_.name : options_.as;
  Filler filler_{session_, copy_, {column_.name, name_, options_.into_existing, "", 0}};
  LiveTable table_;
  std::vector<const LiveColumn*> live_key_;
  std::string key_;    // the condition
  LiveColumn target_;  // the column that the batches write
  Restored restored_;
};

}  // namespace

Result<Restored> restore_column(CopySession& session, const Copy& copy, const KeptColumn& column,
                                const RestoreOptions& options, const RestoreObserver& observer) {
  return ColumnRestore(session, copy, column, options).run(observer);
}

}  // namespace syzygy::dropped
