#include "dropped/table_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "db/postgres/message.h"
#include "db/quote.h"
#include "dropped/copies.h"
#include "dropped/definitions.h"
#include "dropped/destination.h"
#include "dropped/differences.h"
#include "dropped/filler.h"
#include "dropped/kept_rows.h"
#include "dropped/new_table.h"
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
  TableRestore(CopySession& session, const std::vector<Copy>& copies, const Copy& copy, RestoreOptions options)
      : session_(session), copies_(copies), copy_(copy), options_(std::move(options)) {}

  Result<Restored> run(const RestoreObserver& observer) {
    SYZYGY_TRY(check());
    SYZYGY_TRY(find_parents());
    std::vector<KeptRows*> group{&*rows_};
    for (const auto& parent : parents_) group.push_back(&*parent->rows_);
    SYZYGY_TRY(KeptRows::find_orphans(session_, group));
    if (fills_existing_ && !filler_.is_filled()) SYZYGY_TRY(require_free_keys());
    for (const auto& parent : parents_) {
      SYZYGY_TRY(parent->require_free_keys());
      restored_.forecast.together.push_back(parent->copy_.name_of(""));
    }
    const std::uint64_t total =
        SYZYGY_TRY(session_.count("count the rows", "select /* syzygy */ count(*) from " + copy_.sql()));
    restored_.forecast.destination = (copy_.schema == "public" ? "" : copy_.schema + ".") + name_;
    restored_.forecast.changed = total - rows_->skipped();
    restored_.forecast.orphans = rows_->orphans();
    restored_.forecast.detached = rows_->detached();
    if (observer.on_forecast) observer.on_forecast(restored_.forecast);
    if (options_.dry_run) return std::move(restored_);

    if (!filler_.is_filled()) SYZYGY_TRY(fill(observer));
    SYZYGY_TRY(compare(total));
    SYZYGY_TRY(filler_.conclude(restored_, options_));
    return std::move(restored_);
  }

 private:
  Result<void> check() {
    const auto found = SYZYGY_TRY(session_.read("find the table", "select " + table_named(sql_)));
    const bool exists = !found.front().front().empty();
    if (!exists) filler_.forget_filled();
    fills_existing_ = options_.into_existing || filler_.is_filled();
    SYZYGY_TRY(fills_existing_ ? check_existing() : check_new(exists));
    const LiveTable* const table = fills_existing_ ? &table_ : nullptr;
    rows_.emplace(copy_, table, SYZYGY_TRY(references_of(session_, copies_, copy_, table, name_ == copy_.table)));
    return {};
  }

  // Tables that one migration has emptied may refer to each other, so that neither can return first.
  Result<void> find_parents() {
    for (std::size_t next = 0; next <= parents_.size() && !filler_.is_filled(); ++next) {
      const TableRestore& child = next == 0 ? *this : *parents_[next - 1];
      for (const Reference& reference : child.rows_->references()) {
        const Copy* const parent = unrestored_parent(copies_, child.copy_, reference);
        const auto is_parent = [&](const auto& one) { return &one->copy_ == parent; };
        if (!reference.is_enforced || parent == nullptr || is_parent(this) || std::ranges::any_of(parents_, is_parent))
          continue;
        if (const bool is_needed = SYZYGY_TRY(child.rows_->lacks_parent(session_, reference)); !is_needed) continue;
        if (parent->migration != copy_.migration || parent->restore) return needs_parent(session_, copies_, *parent);
        RestoreOptions options = options_;
        options.as.clear();
        SYZYGY_TRY(parents_.emplace_back(std::make_unique<TableRestore>(session_, copies_, *parent, options))->check());
      }
    }
    return {};
  }

  Result<void> fill(const RestoreObserver& observer) {
    if (!restored_.forecast.resumes)
      SYZYGY_TRY(filler_.start([&] { return fills_existing_ ? advance_sequences() : create_staging(); }));
    if (!fills_existing_) table_ = SYZYGY_TRY(require_table(session_, table_named(staging_table(copy_))));
    const auto insert = [&](Pages pages) {
      std::string with;
      for (std::size_t i = 0; i < parents_.size(); ++i)
        append_item(with, ", ",
                    fmt::format("syzygy_{} as ({})", i, parents_[i]->rows_->insert_into(parents_[i]->table_, {})));
      return (with.empty() ? "" : "with " + with + " ") + rows_->insert_into(table_, pages);
    };
    const auto complete_parents = [&]() -> db::Sql<void> {
      for (const auto& parent : parents_) {
        SYZYGY_TRY(hold_copy(session_, parent->copy_));
        SYZYGY_TRY(write_mark(session_, parent->copy_, std::nullopt, true));
        SYZYGY_TRY(write_completed(session_, parent->copy_, {"", parent->name_, false}));
        SYZYGY_TRY(parent->advance_sequences());
      }
      return {};
    };
    const bool refers_to_itself = std::ranges::any_of(rows_->references(), [&](const Reference& reference) {
      return reference.is_enforced && reference.parent.schema == copy_.schema && reference.parent.name == name_;
    });
    const bool skips_triggers =
        skips_triggers_ || std::ranges::any_of(parents_, [](const auto& one) { return one->skips_triggers_; });
    SYZYGY_TRY(filler_.fill({insert, fills_existing_, skips_triggers, refers_to_itself || !parents_.empty()}, observer,
                            complete_parents));
    return filler_.finish([&] { return fills_existing_ ? db::Sql<void>{} : publish(); });
  }

  Result<void> compare(std::uint64_t total) {
    SYZYGY_TRY(recreate_dependents(session_, copies_, copy_, {table_.oid, nullptr, name_, !options_.into_existing},
                                   restored_));
    table_ = SYZYGY_TRY(require_table(session_, table_.oid));
    restored_.different = SYZYGY_TRY(rows_->count_different(session_, table_));
    restored_.equal = total - restored_.different;
    std::vector<std::string>& notes = restored_.notes;
    const std::uint64_t orphans = std::min<std::uint64_t>(rows_->orphans(), restored_.different);
    if (orphans > 0)
      notes.push_back(fmt::format("Rows that are only in the copy, because they refer to a deleted row: {}.", orphans));
    if (restored_.different > orphans)
      notes.push_back(fmt::format("Rows that differ from the copy's, as after a trigger or a later write: {}.",
                                  restored_.different - orphans));
    if (creates_schema_) notes.push_back("The schema " + copy_.schema + " was created, without its privileges.");
    if (is_published_)
      notes.emplace_back("Its rows were not published. A subscriber stops at the next write unless it has the table.");
    return {};
  }

  [[nodiscard]] std::string or_beside() const {
    return "To restore the rows beside it, pass --as " + for_shell(name_ + "_before");
  }

  Result<void> check_new(bool exists) {
    if (exists) {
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
    restored_.forecast.resumes = filler_.can_resume() || filler_.is_filled();
    if (filler_.is_filled()) return {};
    SYZYGY_TRY(require_protection(copy_, table_, nullptr, name_));
    skips_triggers_ = SYZYGY_TRY(must_skip_triggers(session_, table_, {}, options_));
    return {};
  }

  // Skipping a row whose key is taken would attach its children to a stranger. After a dump, the position of an
  // interrupted restore is lost, but it had found all keys free.
  Result<void> require_free_keys() {
    std::vector<const LiveColumn*> live_key;
    for (const KeptColumn* kept : copy_.key_columns()) live_key.push_back(table_.successor_of(copy_, *kept));
    const std::string key = SYZYGY_TRY(key_condition(session_, copy_, table_, live_key));
    const std::uint64_t count = SYZYGY_TRY(
        rows_->find_present(session_, table_, key, filler_.remaining(), filler_.has_begun() && !filler_.can_resume()));
    if (count == 0 || (key.empty() && filler_.has_begun())) return {};
    return refusal("RESTORE_KEY_CHANGED",
                   escape_controls(fmt::format("{} has {} {}, so nothing was restored. {} instead of --into-existing",
                                               sql_, quantity(count, "row"),
                                               key.empty() ? "and no key by which to tell them from those of the copy"
                                                           : "with a key that the copy has too",
                                               or_beside())) +
                       (key.empty() ? "" : advice_to_renumber(live_key)));
  }

  // Only if the sequence has issued the keys again, as after RESTART IDENTITY, and they cannot be the same rows.
  [[nodiscard]] std::string advice_to_renumber(const std::vector<const LiveColumn*>& key) const {
    const KeptColumn& kept = *copy_.key_columns().front();
    if (key.size() != 1 || key.front()->sequence.empty() || !kept.sequence || !kept.sequence->ascends ||
        copy_.state != Copy::State::kKept)
      return "";
    const std::string name = migration::sql_name(key.front()->name);
    const std::string taken = fmt::format("SELECT {} FROM {}", migration::sql_name(kept.name), copy_.sql());
    return ". If these rows are new and may get other keys, run this, then rerun this command:" +
           script_of({fmt::format("SELECT setval({}, max({})) FROM (SELECT {} FROM {} UNION ALL {}) used",
                                  db::quoted_literal(key.front()->sequence), name, name, sql_, taken),
                      fmt::format("UPDATE {} SET {} = DEFAULT WHERE {} IN ({})", sql_, name, name, taken)});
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

  // The function of a generated column may have gone. Row security keeps pg_read_all_data out, but also
  // fails its dumps.
  db::Sql<void> create_staging() {
    const std::string staging = staging_table(copy_);
    const bool created = SYZYGY_TRY(session_.attempt({create_statement(true)}));
    if (!created) SYZYGY_TRY(session_.execute(create_statement(false)));
    if (copy_.row_security) SYZYGY_TRY(session_.execute("alter table " + staging + " enable row level security"));
    return session_.execute(db::as_do_block(fmt::format(kRevokeBlock, db::quoted_literal(staging))));
  }

  [[nodiscard]] Statements move_statements() const {
    const std::string staging = staging_table(copy_);
    const std::string schema = db::quoted_identifier(copy_.schema);
    const std::string alter = "alter table " + sql_;
    Statements statements{"alter table " + staging + " set logged", "alter table " + staging + " set schema " + schema,
                          fmt::format("alter table {}.{} rename to {}", schema,
                                      db::quoted_identifier(staging_column(copy_)), db::quoted_identifier(name_))};
    // A restore that 0.3.0 began has it enabled in any case.
    if (!copy_.row_security) statements.push_back(alter + " disable row level security");
    if (copy_.forces_row_security) statements.push_back(alter + " force row level security");
    return statements;
  }

  [[nodiscard]] StatementGroups not_null_statements() const {
    std::string required;
    for (const KeptColumn& column : copy_.columns) {
      if (column.not_null)
        append_item(required, ",", " ALTER COLUMN " + migration::sql_name(column.name) + " SET NOT NULL");
    }
    StatementGroups groups;
    if (!required.empty()) groups.push_back({"ALTER TABLE " + sql_ + required});
    return groups;
  }

  // No other session knows the table yet, so its locks block nobody.
  db::Sql<void> publish() {
    const auto schema = SYZYGY_TRY(session_.db().query("select from pg_namespace where nspname = $1", {copy_.schema}));
    creates_schema_ = schema.empty();
    if (creates_schema_) SYZYGY_TRY(session_.execute("create schema " + db::quoted_identifier(copy_.schema)));
    for (const std::string& statement : move_statements()) SYZYGY_TRY(session_.execute(statement));
    SYZYGY_TRY(apply_groups(session_, not_null_statements()));
    SYZYGY_TRY(recreate_keys(session_, copy_, sql_));
    SYZYGY_TRY(session_.attempt({"ALTER TABLE " + sql_ + " OWNER TO " + copy_.owner}));

    const auto owner =
        SYZYGY_TRY(session_.db().query("select relowner::regrole from pg_class where oid = " + table_.oid));
    StatementGroups groups = grant_statements(copy_.grants, "ON " + sql_);
    for (const KeptColumn& column : copy_.columns) {
      ColumnPlace place{sql_, owner.front().front(), column.name};
      place.has_sequence = SYZYGY_TRY(has_sequence(session_, column));
      std::ranges::move(column_attributes(column, place), std::back_inserter(groups));
    }
    // One group, because a missing restrictive policy would let the others show too much.
    LiveTable published;
    published.sql = sql_;
    groups.push_back(missing_policies(copy_, copy_.policies, published));
    SYZYGY_TRY(apply_groups(session_, groups));
    return name_ == copy_.table && copy_.is_of_dropped_table() ? recreate_own_views(session_, copy_) : db::Sql<void>{};
  }

  CopySession& session_;
  const std::vector<Copy>& copies_;
  const Copy& copy_;
  const RestoreOptions options_;
  const std::string name_ = options_.as.empty() ? copy_.table : options_.as;
  const std::string sql_ = migration::sql_name({migration::ObjectKind::kTable, copy_.schema, name_});
  Filler filler_{session_, copy_, {"", name_, options_.into_existing, "", 0}};
  bool fills_existing_ = false;
  LiveTable table_;  // that the batches write
  std::optional<KeptRows> rows_;
  std::vector<std::unique_ptr<TableRestore>> parents_;  // whose rows return in the same statement
  bool skips_triggers_ = false;
  bool is_published_ = false;  // a publication would send a new table
  bool creates_schema_ = false;
  Restored restored_;
};

}  // namespace

Result<Restored> restore_table(CopySession& session, const std::vector<Copy>& copies, const Copy& copy,
                               const RestoreOptions& options, const RestoreObserver& observer) {
  return TableRestore(session, copies, copy, options).run(observer);
}

}  // namespace syzygy::dropped
