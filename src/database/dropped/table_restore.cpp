#include "dropped/table_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "db/postgres/message.h"
#include "db/quote.h"
#include "dropped/copies.h"
#include "dropped/definitions.h"
#include "dropped/destination.h"
#include "dropped/filler.h"
#include "dropped/protection.h"

namespace syzygy::dropped {
namespace {

constexpr std::string_view kRevokeBlock = R"sql(declare
  statement text;
begin
  for statement in select distinct format('revoke all on %s from %s', oid::regclass, case grantee when 0 then 'public' else grantee::regrole::text end)
    from pg_class, aclexplode(relacl) where oid = {}::regclass and grantee <> relowner
  loop
    execute statement;
  end loop;
end)sql";

// The application must not be given a number that a later batch inserts.
constexpr std::string_view kAdvanceSequence =
    R"sql(select /* syzygy */ setval(seqrelid, case when seqincrement > 0 then high else low end)
from pg_sequence, (select max({value}), min({value}) from {copy} kept) used (high, low),
  lateral (select coalesce(pg_sequence_last_value(seqrelid), seqstart)) so_far (position)
where seqrelid = {sequence}::regclass and case when seqincrement > 0 then high >= position else low <= position end)sql";

class TableRestore {
 public:
  TableRestore(CopySession& session, const Copy& copy, const RestoreOptions& options)
      : session_(session), copy_(copy), options_(options) {}

  Result<Restored> run(const RestoreObserver& observer) {
    const auto rows = SYZYGY_TRY(session_.read("count the rows", "select /* syzygy */ count(*) from " + copy_.sql()));
    restored_.forecast.changed = std::strtoull(rows.front().front().c_str(), nullptr, 10);
    restored_.forecast.destination = (copy_.schema == "public" ? "" : copy_.schema + ".") + name_;
    SYZYGY_TRY(options_.into_existing ? check_existing() : check_new());
    if (observer.on_forecast) observer.on_forecast(restored_.forecast);
    if (options_.dry_run) return std::move(restored_);

    if (!restored_.forecast.resumes)
      SYZYGY_TRY(filler_.start([&] { return options_.into_existing ? advance_sequences() : create_staging(); }));
    if (!options_.into_existing) {
      auto staging = SYZYGY_TRY(read_table(session_, table_named(staging_table(copy_))));
      if (!staging) return refusal("COPY_BUSY", "another command has removed the unfinished table; rerun this one");
      table_ = std::move(*staging);
    }
    SYZYGY_TRY(filler_.fill({insert_statement(), options_.into_existing, skips_triggers_}, observer));
    SYZYGY_TRY(filler_.finish([&] { return options_.into_existing ? db::Sql<void>{} : publish(); }));
    list_the_rest();
    return std::move(restored_);
  }

 private:
  [[nodiscard]] std::string or_beside() const {
    return "To restore the rows beside it, pass --as " + for_shell(name_ + "_before");
  }

  Result<void> check_new() {
    const auto taken = SYZYGY_TRY(session_.read("find the table", "select " + table_named(sql_)));
    if (!taken.front().front().empty()) {
      return refusal("RESTORE_EXISTS", escape_controls(sql_ +
                                                       " already exists. To add the rows to it, pass "
                                                       "--into-existing. " +
                                                       or_beside()));
    }
    std::vector<const KeptColumn*> columns;
    for (const KeptColumn& column : copy_.columns) columns.push_back(&column);
    SYZYGY_TRY(require_types(session_, columns));
    for (const KeptColumn& column : copy_.columns) SYZYGY_TRY(require_fit(session_, copy_, column, column.type));
    // A crash empties the unfinished table if it is unlogged.
    const auto staging = SYZYGY_TRY(session_.read(
        "find the table", "select pg_relation_size(" + table_named(staging_table(copy_)) +
                              ") > 0, exists (select from pg_publication where puballtables) or relpersistence = 'u' "
                              "from pg_class where oid = " +
                              table_named(copy_.sql())));
    restored_.forecast.resumes = filler_.can_resume() && staging.front()[0] == "t";
    is_published_ = staging.front()[1] == "t";
    return {};
  }

  Result<void> check_existing() {
    auto existing = SYZYGY_TRY(read_table(session_, table_named(sql_)));
    if (!existing) {
      return refusal("RESTORE_NO_DESTINATION",
                     "there is no table " + escape_controls(sql_) + "; without --into-existing, it is created");
    }
    table_ = std::move(*existing);
    for (const KeptColumn& column : copy_.columns) {
      const LiveColumn* const live = table_.successor_of(copy_, column);
      if (live == nullptr) {
        return refusal("RESTORE_DOES_NOT_FIT", escape_controls(sql_ + " has no column " + column.name +
                                                               ", whose values would be left out. Add "
                                                               "it first. " +
                                                               or_beside() + " instead of --into-existing"));
      }
      if (!live->is_generated) SYZYGY_TRY(require_fit(session_, copy_, column, live->type));
    }
    SYZYGY_TRY(require_protection(copy_, table_, nullptr, name_));
    restored_.forecast.resumes = filler_.can_resume();
    SYZYGY_TRY(require_free_keys());
    skips_triggers_ = SYZYGY_TRY(must_skip_triggers(session_, table_, "", options_));
    return {};
  }

  // Skipping a row whose key is taken would attach its children to a stranger.
  Result<void> require_free_keys() {
    std::vector<const LiveColumn*> live_key;
    for (const KeptColumn* kept : copy_.key_columns()) live_key.push_back(table_.successor_of(copy_, *kept));
    const std::string key = SYZYGY_TRY(key_condition(session_, copy_, table_, live_key));
    if (key.empty() && restored_.forecast.resumes) return {};
    const std::string matches =
        key.empty() ? "" : fmt::format(" join {} kept on {} and {}", copy_.sql(), key, filler_.remaining());
    const auto rows = SYZYGY_TRY(
        session_.read("compare the keys", "select /* syzygy */ count(*) from " + table_.rows_sql + " live" + matches));
    const std::size_t count = std::strtoull(rows.front().front().c_str(), nullptr, 10);
    if (count == 0) return {};
    return refusal("RESTORE_KEY_CHANGED",
                   escape_controls(fmt::format("{} has {} {}, so nothing was restored. {} instead of --into-existing",
                                               sql_, quantity(count, "row"),
                                               key.empty() ? "and no key by which to tell them from those of the copy"
                                                           : "with a key that the copy has too",
                                               or_beside())));
  }

  db::Sql<void> advance_sequences() {
    for (const KeptColumn& column : copy_.columns) {
      const LiveColumn* const live = table_.successor_of(copy_, column);
      if (live->sequence.empty()) continue;
      SYZYGY_TRY(session_.execute(fmt::format(kAdvanceSequence, fmt::arg("value", kept_value(column, "bigint")),
                                              fmt::arg("copy", copy_.sql()),
                                              fmt::arg("sequence", db::quoted_literal(live->sequence)))));
    }
    return {};
  }

  [[nodiscard]] std::string create_statement(bool with_generated) const {
    const auto definition = [&](const KeptColumn& column) {
      return db::quoted_identifier(column.name) + " " + column.type +
             (column.collation.empty() ? "" : " collate " + column.collation) +
             (with_generated && !column.generated.empty() ? " generated always as (" + column.generated + ") stored"
                                                          : "");
    };
    return fmt::format("create {}table {} ({})", is_published_ ? "unlogged " : "", staging_table(copy_),
                       join_text(copy_.columns, ", ", definition));
  }

  // The function of a generated column may have gone. Row security keeps pg_read_all_data out.
  db::Sql<void> create_staging() {
    const std::string staging = staging_table(copy_);
    const bool created = SYZYGY_TRY(session_.attempt({create_statement(true)}));
    if (!created) SYZYGY_TRY(session_.execute(create_statement(false)));
    SYZYGY_TRY(session_.execute("alter table " + staging + " enable row level security"));
    return session_.execute(db::as_do_block(fmt::format(kRevokeBlock, db::quoted_literal(staging))));
  }

  [[nodiscard]] std::string insert_statement() const {
    std::string names;
    std::string values;
    for (const KeptColumn& column : copy_.columns) {
      const LiveColumn* const live = table_.successor_of(copy_, column);
      if (live == nullptr || live->is_generated) continue;
      append_item(names, ", ", db::quoted_identifier(live->name));
      append_item(values, ", ", kept_value(column, live->type));
    }
    return fmt::format("insert /* syzygy */ into {} ({}) overriding system value select {} from {} kept where true",
                       table_.sql, names, values, copy_.sql());
  }

  [[nodiscard]] Statements move_statements() const {
    const std::string staging = staging_table(copy_);
    const std::string schema = db::quoted_identifier(copy_.schema);
    const std::string alter = "alter table " + sql_;
    Statements statements{"alter table " + staging + " set logged", "alter table " + staging + " set schema " + schema,
                          fmt::format("alter table {}.{} rename to {}", schema,
                                      db::quoted_identifier(staging_column(copy_)), db::quoted_identifier(name_))};
    if (!copy_.row_security) statements.push_back(alter + " disable row level security");
    if (copy_.forces_row_security) statements.push_back(alter + " force row level security");
    return statements;
  }

  [[nodiscard]] StatementGroups key_statements() const {
    const std::string alter = "ALTER TABLE " + sql_;
    std::string required;
    for (const KeptColumn& column : copy_.columns) {
      if (column.not_null)
        append_item(required, ",", " ALTER COLUMN " + migration::sql_name(column.name) + " SET NOT NULL");
    }
    StatementGroups groups;
    if (!required.empty()) groups.push_back({alter + required});
    const auto primary =
        std::ranges::find(copy_.constraints, copy_.key ? copy_.key->primary : "", &KeptDefinition::name);
    if (primary == copy_.constraints.end()) return groups;
    const std::string named = name_ == copy_.table ? "CONSTRAINT " + migration::sql_name(primary->name) + " " : "";
    groups.push_back({alter + " ADD " + named + primary->text});
    return groups;
  }

  // No other session knows the table yet, so its locks block nobody.
  db::Sql<void> publish() {
    restored_.not_recreated.clear();
    const auto schema = SYZYGY_TRY(session_.db().query("select from pg_namespace where nspname = $1", {copy_.schema}));
    creates_schema_ = schema.empty();
    if (creates_schema_) SYZYGY_TRY(session_.execute("create schema " + db::quoted_identifier(copy_.schema)));
    for (const std::string& statement : move_statements()) SYZYGY_TRY(session_.execute(statement));
    StatementGroups groups = key_statements();
    groups.push_back({"ALTER TABLE " + sql_ + " OWNER TO " + copy_.owner});
    SYZYGY_TRY(apply_groups(session_, groups, restored_.not_recreated));

    const auto owner =
        SYZYGY_TRY(session_.db().query("select relowner::regrole from pg_class where oid = " + table_.oid));
    groups = table_attributes(copy_, sql_);
    for (const KeptColumn& column : copy_.columns) {
      ColumnPlace place{sql_, owner.front().front(), column.name};
      place.has_sequence = SYZYGY_TRY(has_sequence(session_, column));
      std::ranges::move(column_attributes(column, place), std::back_inserter(groups));
    }
    groups.push_back(policies_of(copy_, sql_, {}));
    return apply_groups(session_, groups, restored_.not_recreated);
  }

  void list_the_rest() {
    if (!options_.into_existing) note_differences();
    if (name_ != copy_.table) return;  // the definitions are written for the original name
    if (copy_.key && !options_.into_existing) table_.parts.insert(copy_.key->primary);
    Statements& rest = restored_.not_recreated;
    if (options_.into_existing) rest = policies_of(copy_, sql_, table_.parts);
    std::ranges::move(remaining_definitions(copy_, table_.parts), std::back_inserter(rest));
    if (copy_.parent.empty() || options_.into_existing) return;
    rest.push_back(copy_.partition_bound.empty() ? "ALTER TABLE " + sql_ + " INHERIT " + copy_.parent
                                                 : fmt::format("ALTER TABLE {} ATTACH PARTITION {} {}", copy_.parent,
                                                               sql_, copy_.partition_bound));
  }

  void note_differences() {
    std::vector<std::string>& notes = restored_.notes;
    if (creates_schema_) notes.push_back("The schema " + copy_.schema + " was created, without its privileges.");
    if (!copy_.partition_key.empty())
      notes.push_back("It was partitioned by " + copy_.partition_key + ", and is now one table.");
    if (is_published_)
      notes.emplace_back("Its rows were not published. A subscriber stops at the next write unless it has the table.");
    for (const KeptColumn& column : copy_.columns) {
      const LiveColumn* const live = table_.successor_of(copy_, column);
      if (!column.generated.empty() && live != nullptr && !live->is_generated)
        notes.push_back(column.name + " was generated as " + column.generated + ", and is now an ordinary column.");
    }
  }

  CopySession& session_;
  const Copy& copy_;
  const RestoreOptions& options_;
  const std::string name_ = options_.as.empty() ? copy_.table : options_.as;
  const std::string sql_ = migration::sql_name({migration::ObjectKind::kTable, copy_.schema, name_});
  Filler filler_{session_, copy_, {"", name_, options_.into_existing, "", 0}};
  LiveTable table_;  // that the batches write
  bool skips_triggers_ = false;
  bool is_published_ = false;  // a publication would send a new table
  bool creates_schema_ = false;
  Restored restored_;
};

}  // namespace

Result<Restored> restore_table(CopySession& session, const Copy& copy, const RestoreOptions& options,
                               const RestoreObserver& observer) {
  return TableRestore(session, copy, options).run(observer);
}

}  // namespace syzygy::dropped
