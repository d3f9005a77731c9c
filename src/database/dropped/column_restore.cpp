#include "dropped/column_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "db/quote.h"
#include "dropped/copies.h"
#include "dropped/definitions.h"
#include "dropped/destination.h"
#include "dropped/differences.h"
#include "dropped/filler.h"
#include "dropped/overwritten.h"
#include "dropped/protection.h"
#include "dropped/references.h"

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
  count(*) filter (where syzygy_live and {differs} and {has_parents} and not ({writes})), count(*) filter (where syzygy_live is null),
  (select count(*) from {table}) - count(syzygy_live), count(*) filter (where syzygy_live and {differs} and not ({has_parents})),
  count(*) filter (where syzygy_live and {has_value} and not ({differs}))
from {copy} kept left join (select true as syzygy_live, * from {table}) live on {key})sql";

// The lock returns each row's latest version, and keeps it until the update.
constexpr std::string_view kKeepingUpdate = R"sql(with /* syzygy */ replaced as materialized (
  select kept.ctid as syzygy_place, {values} from {table} live, {copy} kept where {key} and {rows} for no key update of live),
saved as (insert into {overwritten} select {columns} from replaced)
update {table} live set {column} = {value} from replaced, {copy} kept where kept.ctid = replaced.syzygy_place and {key})sql";

std::string is_identical(const std::string& left, const std::string& right) {
  return fmt::format("pg_catalog.record_image_eq(row({}), row({}))", left, right);
}

class ColumnRestore {
 public:
  ColumnRestore(CopySession& session, const std::vector<Copy>& copies, const Copy& copy, const KeptColumn& column,
                const RestoreOptions& options)
      : session_(session), copies_(copies), copy_(copy), column_(column), options_(options) {}

  Result<Restored> run(const RestoreObserver& observer) {
    SYZYGY_TRY(find_table());
    if (table_.column(name_) == nullptr) filler_.forget_filled();
    fills_existing_ = options_.into_existing || filler_.is_filled();
    if (!filler_.is_filled()) SYZYGY_TRY(check_moves());
    SYZYGY_TRY(find_key());
    SYZYGY_TRY(fills_existing_ ? choose_existing() : choose_new());
    SYZYGY_TRY(require_protection(copy_, table_, &column_, name_));
    SYZYGY_TRY(check_values());
    SYZYGY_TRY(find_references());
    const bool skips_triggers = SYZYGY_TRY(must_skip_triggers(session_, table_, {target_.name}, options_));
    restored_.forecast = SYZYGY_TRY(count()).forecast;
    if (unrestored_parent_ != nullptr && restored_.forecast.orphans > 0)
      return needs_parent(session_, copies_, *unrestored_parent_);
    if (observer.on_forecast) observer.on_forecast(restored_.forecast);
    if (options_.dry_run) return std::move(restored_);

    if (!filler_.is_filled()) SYZYGY_TRY(fill(skips_triggers, observer));
    SYZYGY_TRY(recreate_dependents(session_, copies_, copy_, {table_.oid, &column_, name_, !options_.into_existing},
                                   restored_));
    SYZYGY_TRY(compare(skips_triggers));
    SYZYGY_TRY(filler_.conclude(restored_, options_));
    return std::move(restored_);
  }

 private:
  struct Counts {
    RestoreForecast forecast;
    std::uint64_t equal = 0;
  };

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
    if (!fills_existing_) return has_kept_value();
    return fmt::format("case when {} then not {} else pg_catalog.num_nonnulls({}) = 1 end", has_kept_value(),
                       is_identical(current(), value()), current());
  }

  // A condition: the application has not written the value since the loss, or the operator does not mind.
  [[nodiscard]] std::string is_free() const {
    if (!fills_existing_ || (options_.overwrites && target_.first_value.empty())) return "true";
    const auto has = [&](const std::string& value) {
      return is_identical(current(), "(" + value + ")::" + target_.type);
    };
    if (!converted_.empty() && !options_.overwrites) return has(converted_);
    std::string condition = "pg_catalog.num_nulls(" + current() + ") = 1";
    if (!target_.constant.empty()) condition += " or " + has(target_.constant);
    if (options_.overwrites) condition += " or " + has(target_.first_value);
    return condition;
  }

  [[nodiscard]] std::string writes() const {
    return fmt::format("({}) and {} and {}{}", is_free(), differs(), has_parents_,
                       target_.not_null ? " and " + has_kept_value() : "");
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

  Result<void> check_moves() {
    std::vector<KeptMove> moves = copy_.moves;
    std::erase_if(moves, [&](const KeptMove& move) { return move.from != column_.name; });
    if (moves.empty()) return {};
    const std::string successors = join_text(moves, ", ", &KeptMove::into);
    restored_.notes.push_back("These values are older than those of " + successors +
                              ", and nothing keeps them in step.");
    if (options_.allows_outdated || name_ != column_.name) return {};
    const std::string text = escape_controls(fmt::format(
        "the values of {} have moved to {}, so the copy lacks every write since the drop. To restore its outdated "
        "values anyway, pass --allow-outdated.",
        copy_.name_of(column_.name), successors));
    const bool can_move_back = table_.column(name_) == nullptr && table_.column(moves.front().into) != nullptr;
    return refusal("RESTORE_MOVED", text + (can_move_back ? advice_to_move_back(moves) : ""));
  }

  [[nodiscard]] std::string advice_to_move_back(const std::vector<KeptMove>& moves) const {
    const std::string table = migration::sql_name({migration::ObjectKind::kTable,
                                                   table_.described.schema == "public" ? "" : table_.described.schema,
                                                   table_.described.table});
    const std::string name = migration::sql_name(name_);
    const std::string& reverse = moves.front().reverse;
    Statements migration{fmt::format("ALTER TABLE {} ADD COLUMN {} {}", table, name, column_.type),
                         fmt::format("UPDATE {} SET {} = {}", table, name, reverse.empty() ? "EXPRESSION" : reverse)};
    std::string flags;
    // A successor that has the values of another dropped column must stay.
    if (std::ranges::all_of(moves, &KeptMove::is_only_source)) {
      for (const KeptMove& move : moves) {
        migration.push_back(fmt::format("ALTER TABLE {} DROP COLUMN {}", table, migration::sql_name(move.into)));
        flags += " --reverse " + for_shell(migration::sql_name(move.into) + " = " + move.value);
      }
    }
    return "\nOtherwise fix forward. To move the current values back, split a new migration (syzygy split FILE" +
           escape_controls(flags) + ") with these statements:" + script_of(migration);
  }

  // A value that a conversion has rounded is free as long as it still has the rounded form.
  Result<void> check_values() {
    const bool was_converted =
        fills_existing_ && name_ == column_.name && (copy_.loss == "convert" || !copy_.casts.empty());
    const std::string retype =
        fmt::format("{} TYPE {} USING {}::{}", alter_column(), column_.type, migration::sql_name(name_), column_.type);
    SYZYGY_TRY(require_fit(session_, copy_, column_, target_.type, was_converted ? Statements{retype} : Statements{}));
    if (!was_converted || copy_.casts.empty()) return {};
    const std::string converted = kept_value(column_, column_.type) + "::" + join_text(copy_.casts, "::");
    const bool converts = SYZYGY_TRY(session_.accepts(
        fmt::format("select /* syzygy */ count({}::{}) from {} kept", converted, target_.type, copy_.sql())));
    if (converts) converted_ = converted;
    return {};
  }

  // Whatever the key's action, a value whose parent is gone is left out. Its row is live, and must not be deleted.
  Result<void> find_references() {
    const auto references = SYZYGY_TRY(references_of(session_, copies_, copy_, &table_, name_ == column_.name));
    for (const Reference& reference : references) {
      const auto is_there = [&](const std::string& name) { return name == name_ || table_.column(name) != nullptr; };
      if (std::ranges::count(reference.columns, name_) == 0 || !std::ranges::all_of(reference.columns, is_there))
        continue;
      std::vector<std::string> values;
      for (const std::string& name : reference.columns)
        values.push_back(name == name_ ? value() : "live." + db::quoted_identifier(name));
      has_parents_ +=
          fmt::format(" and case when {} then pg_catalog.num_nulls({}) > 0 or {} else true end", has_kept_value(),
                      join_text(values, ", "), reference.found_in(db::quoted_name(reference.parent), values));
      if (unrestored_parent_ == nullptr) unrestored_parent_ = unrestored_parent(copies_, copy_, reference);
    }
    return {};
  }

  Result<Counts> count() {
    const auto counted = SYZYGY_TRY(session_.read_as_application(
        "count the values",
        fmt::format(kCountQuery, fmt::arg("writes", writes()), fmt::arg("differs", differs()),
                    fmt::arg("has_parents", has_parents_), fmt::arg("has_value", has_kept_value()),
                    fmt::arg("table", table_.rows_sql), fmt::arg("copy", copy_.sql()), fmt::arg("key", key_))));
    const auto at = [&](std::size_t index) { return std::strtoull(counted.front()[index].c_str(), nullptr, 10); };
    const bool resumes = filler_.is_filled() || (filler_.can_resume() && table_.column(target_.name) != nullptr);
    return Counts{{.destination = table_.name + "." + name_,
                   .changed = at(0),
                   .occupied = at(1),
                   .deleted = at(2),
                   .added = at(3),
                   .orphans = at(4),
                   .resumes = resumes},
                  at(5)};
  }

  Result<void> fill(bool skips_triggers, const RestoreObserver& observer) {
    if (!restored_.forecast.resumes) SYZYGY_TRY(filler_.start([&] { return add_column(); }));
    std::optional<Copy> overwritten;
    if (fills_existing_ && options_.overwrites && session_.options().keep.time.count() > 0)
      overwritten = SYZYGY_TRY(open_overwritten(session_, copies_, copy_, table_, target_, restored_.forecast.resumes));
    const auto update = [&](Pages pages) {
      if (overwritten) return keeping_update(*overwritten, pages);
      return fmt::format("update /* syzygy */ {} live set {} = {} from {} kept where {} and {} and {}", table_.rows_sql,
                         db::quoted_identifier(target_.name), value(), copy_.sql(), key_, writes(),
                         pages.has_row("kept"));
    };
    SYZYGY_TRY(filler_.fill({.statement = update, .skips_triggers = skips_triggers}, observer));
    if (overwritten) SYZYGY_TRY(mention(*overwritten));
    return filler_.finish([&] { return fills_existing_ ? db::Sql<void>{} : publish(); });
  }

  [[nodiscard]] std::string keeping_update(const Copy& overwritten, Pages pages) const {
    const auto quoted = [](const KeptColumn& column) { return db::quoted_identifier(column.name); };
    return fmt::format(kKeepingUpdate, fmt::arg("table", table_.rows_sql), fmt::arg("copy", copy_.sql()),
                       fmt::arg("key", key_), fmt::arg("rows", writes() + " and " + pages.has_row("kept")),
                       fmt::arg("overwritten", overwritten.sql()), fmt::arg("values", overwritten_values(overwritten)),
                       fmt::arg("columns", join_text(overwritten.columns, ", ", quoted)),
                       fmt::arg("column", db::quoted_identifier(target_.name)), fmt::arg("value", value()));
  }

  Result<void> mention(const Copy& overwritten) {
    const std::uint64_t rows = SYZYGY_TRY(close_overwritten(session_, overwritten));
    if (rows == 0) return {};
    restored_.notes.push_back(fmt::format(
        "Values that were replaced, and are kept in a copy: {}. To put them back, run: syzygy dropped restore {} "
        "--into-existing --overwrite{}",
        rows, for_shell(overwritten.name), session_.options().command_flags.database));
    return {};
  }

  // The old release expects a value in every row of a required column, so the newer rows get the default.
  Result<void> compare(bool skips_triggers) {
    fills_existing_ = true;
    target_.name = name_;
    const LiveTable now = SYZYGY_TRY(require_table(session_, table_.oid));
    const KeptColumn* const live = now.described.column(name_);
    if (live != nullptr) target_.type = live->type;
    const auto [counts, equal] = SYZYGY_TRY(count());
    restored_.equal = equal;
    restored_.different = counts.changed + counts.occupied + counts.orphans;
    if (counts.occupied > 0 && !options_.overwrites) {
      restored_.notes.push_back(fmt::format(
          "Values that differ from the copy's, and stay: {}. To replace {}, rerun this command with --overwrite.",
          counts.occupied,
          target_.first_value.empty() ? "them, including any that the application has written since"
                                      : "those that the column's default gave to the existing rows"));
    } else if (counts.occupied > 0) {
      restored_.notes.push_back(fmt::format("Values that differ from the copy's, and stay: {}.", counts.occupied));
    }
    if (counts.orphans > 0)
      restored_.notes.push_back(
          fmt::format("Values that are only in the copy, because they refer to a deleted row: {}.", counts.orphans));
    if (counts.added == 0 || !column_.not_null || live == nullptr || live->not_null || name_ != column_.name) return {};
    if (live->default_value.empty()) {
      restored_.notes.push_back(
          fmt::format("It was NOT NULL and has no default. Rows that are newer than the copy, and need a value: {}.",
                      counts.added));
      return {};
    }
    const auto update = [&](Pages pages) {
      return fmt::format("update /* syzygy */ {} live set {} = default where pg_catalog.num_nulls({}) = 1 and {}",
                         table_.rows_sql, db::quoted_identifier(name_), current(), pages.has_row("live"));
    };
    return filler_.sweep({.statement = update, .skips_triggers = skips_triggers}, table_.sql);
  }

  // DEFAULT NULL overrides that of a domain.
  db::Sql<void> add_column() {
    if (fills_existing_) return {};
    SYZYGY_TRY(session_.prepare_to_alter(table_.sql));
    return session_.execute(fmt::format("{} ADD COLUMN {} {}{} DEFAULT NULL", alter_table(),
                                        db::quoted_identifier(target_.name), target_.type,
                                        column_.collation.empty() ? "" : " COLLATE " + column_.collation));
  }

  db::Sql<void> publish() {
    ColumnPlace place{table_.sql, table_.owner, name_};
    place.has_sequence = SYZYGY_TRY(has_sequence(session_, column_));
    StatementGroups groups = column_attributes(column_, place);
    if (target_.type != column_.type && table_.bytes <= kRewrittenBytesMax)
      groups.insert(groups.begin(), {alter_column() + " TYPE " + column_.type});

    SYZYGY_TRY(session_.prepare_to_alter(table_.sql));
    SYZYGY_TRY(session_.execute(fmt::format("{} RENAME COLUMN {} TO {}", alter_table(),
                                            db::quoted_identifier(target_.name), db::quoted_identifier(name_))));
    SYZYGY_TRY(session_.execute(alter_column() + " DROP DEFAULT"));
    return apply_groups(session_, groups);
  }

  CopySession& session_;
  const std::vector<Copy>& copies_;
  const Copy& copy_;
  const KeptColumn& column_;
  const RestoreOptions& options_;
  const std::string name_ = options_.as.empty() ? column_.name : options_.as;
  Filler filler_{session_, copy_, {column_.name, name_, options_.into_existing, "", 0}};
  bool fills_existing_ = false;
  LiveTable table_;
  std::vector<const LiveColumn*> live_key_;
  std::string key_;                   // the condition
  LiveColumn target_;                 // the column that the batches write
  std::string converted_;             // the kept value after the casts of its migration; empty if there were none
  std::string has_parents_ = "true";  // a condition
  const Copy* unrestored_parent_ = nullptr;
  Restored restored_;
};

}  // namespace

Result<Restored> restore_column(CopySession& session, const std::vector<Copy>& copies, const Copy& copy,
                                const KeptColumn& column, const RestoreOptions& options,
                                const RestoreObserver& observer) {
  return ColumnRestore(session, copies, copy, column, options).run(observer);
}

}  // namespace syzygy::dropped
