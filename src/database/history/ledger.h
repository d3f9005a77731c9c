// ledger.h - reads and writes Syzygy's tables in the target: the fence row, the history, the outcomes, and the marks of
// started steps.
//
// The SQL is the same for every database (driver.h). Only prepare() begins or ends a transaction; the other writes run
// in the caller's. The layout is versioned (meta), and a newer one is rejected.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "db/driver.h"
#include "history/records.h"

namespace syzygy::history {

inline constexpr int kLedgerVersion = 2;

// The id as the key of a unique index: two ids are the same migration exactly if their keys are equal (source.h,
// same_id).
std::string step_key(const StepId& id);

bool is_repeatable(const StepId& id);

// Whether the mark is that of a -- syzygy:backfill, whose state is in backfill_table.h.
bool is_of_keyed_backfill(const BegunStep& mark);

// True if `id` was generated in another database, so that `here` is a clone or a restored dump. False if that cannot be
// determined.
bool is_copied(const std::string& id, const db::Identity& here);

class Ledger {
 public:
  Ledger(db::Driver& driver, std::string application) : db_(driver), application_(std::move(application)) {}

  // 0: Syzygy's tables do not exist, or are empty.
  db::Sql<int> version();
  // Creates or upgrades the tables in its own transaction, and resets a fence row that was copied from another database
  // than `here`. False: another process is doing so; try again.
  db::Sql<bool> prepare(const db::Identity& here);

  // ---- reads that check version() in their own round trip, and are empty if it is 0. An error ends the transaction.
  struct Installation {
    int version = 0;
    std::optional<std::string> id;  // the generated one of this application's row, if that exists
  };
  db::Sql<Installation> installation();
  // The first application, this one or another, that is bound to a target or was last claimed by a run that was not
  // local. Rows that were copied from another database than `here` do not count.
  db::Sql<std::optional<Coordinated>> coordinated(const db::Identity& here);
  db::Sql<std::vector<HistoryEntry>> history();
  db::Sql<std::vector<AuditEntry>> audit();
  db::Sql<std::vector<AuditEntry>> deployments();

  // ---- reads. REQUIRES: version() has returned a value other than 0. Older layouts can be read.
  struct Fence {
    std::string id;
    ClaimRow claim;
    ClaimRow previous;
    bool adopted = false;
    std::string kept_table;  // another tool's table that is kept in sync
    std::string target;      // the target's name; empty until the first join or claim that names it
  };
  db::Sql<std::optional<Fence>> fence();
  // As fence(), locked until the end of the transaction.
  db::Sql<std::optional<Fence>> lock_fence(bool nowait);
  db::Sql<std::vector<AppliedRow>> applied();
  db::Sql<bool> is_applied(const StepId& id);
  db::Sql<std::vector<BegunStep>> begun();
  db::Sql<std::optional<BegunStep>> begun(const StepId& id);
  // The tables that Syzygy has created for the tools of other applications, as Fence::kept_table names them.
  db::Sql<std::vector<std::string>> tables_of_others();
  // See FirstDeployment::other_histories. A first deployment that is in progress does not count. Needs no version().
  db::Sql<std::vector<std::vector<migration::ForeignStep>>> histories_of_others();
  // The token of the last claim, unless its round has succeeded. Such a round is being applied, or has failed.
  db::Sql<std::optional<Token>> open_claim();

  struct Contents {
    bool has_tables = false;
    std::optional<Fence> fence;  // nullopt: this application has no row, and all but `also` is empty
    std::vector<AppliedRow> applied;
    std::vector<Step> recent;
    std::vector<BegunStep> begun;
    std::optional<OutcomeRow> last_outcome;
    std::optional<OutcomeRow> outcome;
    std::optional<OtherSchema> other_schema;
    // The schema, if its tables are not those that write_tables() recorded. Meaningless in a copied database.
    std::string restored_schema;
    bool tables_unrecorded = false;
    bool leads_tenants = false;
    std::vector<AuditEntry> listings;  // the entries of record_ahead.h, with only `what` and `step`
    db::Rows also;
  };
  // Everything that a plan needs, and the rows of `also`, in one round trip. REQUIRES: a transaction, but no version().
  db::Sql<Contents> read_all(const RoundId& round, const db::Query& also);

  // ---- conditions for Connection::require()
  // Locks the fence row, and requires that it holds this claim. Deferred.
  db::Sql<void> require_claim(const RunInfo& run);
  // Locks the fence row, regardless of its claim. Deferred.
  db::Sql<void> lock_row();
  // As is_done() in records.h.
  [[nodiscard]] db::Query is_done(const Step& step) const;
  // The step is not done, and no run has left it with an unknown outcome.
  [[nodiscard]] db::Query is_pending(const Step& step) const;
  [[nodiscard]] db::Query has_reached(const RunInfo& run, const StepId& id, std::string_view reached) const;
  // The fence row names this table of another tool. If there is one, `applied` steps are applied.
  [[nodiscard]] db::Query keeps(const std::string& kept_table, std::size_t applied) const;

  // ---- writes, all deferred (db/connection.h). REQUIRES: a transaction that holds the fence row.
  db::Sql<void> write_claim(const ClaimRow& claim, const ClaimRow& previous);
  db::Sql<void> write_ended();
  db::Sql<void> write_target(std::string_view name);
  // Resets the token and discards the last claim, for a database in which no claim can be active.
  db::Sql<void> forget_claims();
  db::Sql<void> write_begun(const RunInfo& run, const Step& step);
  db::Sql<void> forget_begun(const StepId& id);
  db::Sql<void> write_begun_ended(const StepId& id, std::string_view reason);
  // The mark of a backfill. It names no round and has ended, because the next run resumes without an operator.
  db::Sql<void> write_backfill_begun(const RunInfo& run, const Step& step);
  // Then, for -- syzygy:backfill. A `queued` step counts as done.
  db::Sql<void> write_keyed_backfill(const Step& step, bool queued);
  // See BegunStep::reached. After a standalone statement it may be written outside a transaction.
  db::Sql<void> write_reached(const RunInfo& run, const StepId& id, std::string_view reached);
  // Inserts the step's row. A down also marks its up as reverted, and a repeatable step its previous version. REQUIRES:
  // forget_begun().
  db::Sql<void> write_history(const RunInfo& run, const Step& step, Duration took);
  db::Sql<void> write_outcome(const RunInfo& run, Outcome outcome);
  db::Sql<void> write_adopted(const KnownStep& step, std::string_view who);
  db::Sql<void> write_adopted_revert(const StepId& id, std::string_view who);
  db::Sql<void> write_adoption(const std::string& kept_table);
  // The statement that starts or (with an empty name) stops keeping a table that was not adopted.
  [[nodiscard]] db::Query set_kept_table(const std::string& kept_table) const;
  db::Sql<void> write_content(const StepId& id, const std::string& content);
  // Records the schema in which this session creates objects, and whether it has tables, if either has changed.
  db::Sql<void> write_schema(std::string_view who);
  // Records which tables that schema has, unless it is `public`, so that a restore of one tenant is noticed. Needs no
  // fence row.
  db::Sql<void> write_tables(std::string_view who);
  db::Sql<void> write_audit(const AuditEntry& entry);
  db::Sql<void> write_records_ahead_by_default();
  // A first deployment that applies both stages has begun, and no round has succeeded since.
  db::Sql<bool> first_deployment_in_progress();
  db::Sql<void> mark_first_deployment(const RunInfo& run);  // once

 private:
  struct Versioned {
    int version = 0;
    db::Rows rows;
  };

  db::Sql<bool> find_tables();
  // `query` is called once the layout of the fence is known.
  db::Sql<Versioned> query_with_version(const std::function<db::Query()>& query);
  db::SqlError explain_failed_read(db::SqlError error);
  db::Sql<std::vector<AuditEntry>> read_audit(const std::string& selection);
  db::Sql<void> note_if_amended(const RunInfo& run, const Step& step);
  // For a database without a version: returns the layout from which to upgrade.
  db::Sql<int> begin_layout();
  db::Sql<std::optional<OtherSchema>> compare_schemas(const db::Rows& rows, bool step_begun);
  [[nodiscard]] std::string fence_sql() const;
  [[nodiscard]] std::string last_schema_sql() const;
  [[nodiscard]] std::string last_change_sql() const;
  [[nodiscard]] std::string history_identity_sql(const db::Visibility& visibility) const;
  [[nodiscard]] std::string compare_tables_sql(const db::Visibility& visibility) const;
  [[nodiscard]] std::string first_deployment_sql() const;
  // Marks the applied steps that match `which` as reverted by the newest row of `key`. Both may use $1 and $2 = `key`.
  db::Sql<void> write_reverted(const std::string& key, std::string_view which);
  // A migration that ran in steps is reverted as a whole, under the ID of its first step.
  db::Sql<void> write_later_steps_reverted(const StepId& id, const std::string& who);
  db::Sql<void> reset_copied_fence(const Fence& copied, const std::string& minted);
  db::Sql<std::optional<Fence>> read_fence(const std::string& suffix);
  [[nodiscard]] std::string t(std::string_view name) const { return db_.table(name); }
  db::Sql<void> write(std::string_view sql, const std::vector<std::string>& params = {});

  db::Driver& db_;
  std::string application_;
  bool has_target_ = true;  // the fence has that column
  bool failed_ = false;     // the last read failed, so the tables may be gone
};

}  // namespace syzygy::history
