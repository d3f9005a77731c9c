#include <algorithm>

#include "migration/rules/common/locked_archive.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/common/shared_commit.h"
#include "migration/rules/rules.h"
#include "migration/rules/tool_steps/advice.h"
#include "migration/rules/tool_steps/reads.h"
#include "migration/source/recorded_reads.h"

namespace syzygy::migration {
namespace {

// Whether the action reads more than single rows by key from an existing table.
bool reads_much(const Action& action, const Subject& subject) {
  if (!reads_rows(action)) return false;
  const auto is_large = [&](const ObjectName& name) {
    return is_relation(name.kind) && !is_of_catalogue(name) && !subject.is_new(name) &&
           !subject.schema.is_small(name) && !subject.schema.finds_one(name, action.get<op::Query>().found_by);
  };
  // Variables look like columns in a body, so assume that a WHERE uses the key.
  if (const auto* const read = action.as<op::ReadInBody>()) {
    const bool keyed =
        std::ranges::count(read->words, "where") > 0 && subject.schema.finds_one(action.object, read->words);
    return !keyed && is_large(action.object);
  }
  return std::ranges::any_of(subject.effects.reads, [&](const ObjectName& name) {
    const auto* const below =
        subject.schema.kind_of(name) == ObjectKind::kView ? subject.schema.read_by(name) : nullptr;
    return below != nullptr ? std::ranges::any_of(*below, is_large) : is_large(name);
  });
}

// A foreign key locks the referenced table while it checks rows, including rows just copied into a new table.
bool checks_copied_rows(const Action& action, const Subject& subject) {
  if (!adds(action, ConstraintKind::kForeignKey) || action.get<op::AddConstraint>().not_valid) return false;
  if (!subject.is_new(action.object) || subject.is_new(action.other)) return false;
  return subject.done.find<op::Insert>(action.object, "") != nullptr ||
         subject.done.find<op::Create>(action.object, "") != nullptr;
}

// A description of the slow work; empty if there is none.
std::string work_of(const Action& action, const Subject& subject) {
  if (action.is<op::CreateIndex>()) {  // CONCURRENTLY is refused there anyway
    // After another index build, create-index already reports it.
    const bool more_of_it = subject.held == LockMode::kShare;
    return action.concurrently || more_of_it || subject.is_new(action.on) || subject.effects.passes.empty()
               ? ""
               : "builds an index";
  }
  if (const auto* const change = action.as<op::ChangeRows>(); change != nullptr && !subject.is_new(action.object)) {
    return subject.schema.finds_one(action.object, change->found_by) ? ""
                                                                     : "changes rows of " + describe(action.object);
  }
  if (reads_much(action, subject)) {
    return action.is<op::Create, op::Insert>() ? "copies rows into " + describe(action.object) : "reads tables";
  }
  if (subject.effects.has_pass(FullPass::Cause::kValidation) && !subject.is_new(action.object)) {
    const bool reported = subject.held != LockMode::kAccessExclusive && subject.in_transaction &&
                          subject.done.holds_constraint(action.object, action.part);  // by validate-at-once
    return reported ? "" : "validates a constraint";
  }
  return action.is<op::Refresh>() ? "refreshes " + describe(action.object) : "";
}

// Even a small table or a single row can lead to work that empty tables do not show. So can rows that the program has
// loaded before it took the lock.
std::string work_of_program(const Action& action, const Subject& subject) {
  if (!subject.script.captured.tool_reason) return {};
  const auto table_read_by = [&](std::size_t index) -> std::string {
    if (!is_recorded_read(subject.statements[index])) return {};
    const std::vector<ObjectName>& names = subject.analyses[index].names;
    const auto live =
        std::ranges::find_if(names, [&](const ObjectName& name) { return has_live_rows(name, subject.schema); });
    return live == names.end() ? "" : describe(*live);
  };
  if (const std::string table = table_read_by(subject.index); !table.empty()) return "may loop over " + table;
  if (!action.is<op::Commit>()) return {};
  for (std::size_t index = subject.index; index-- > 0;) {
    const std::string table = table_read_by(index);
    if (!table.empty())
      return index < subject.held_since ? "may loop over the rows that it has loaded from " + table : "";
  }
  return {};
}

void check_work_under_lock(const Action& action, const Subject& subject, Report& report) {
  if (checks_copied_rows(action, subject)) {
    return report.add("checks the rows that were copied into " + describe(action.object) +
                          " while blocking writes to the referenced " + describe(action.other),
                      in_body(subject)
                          ? ""
                          : not_valid_text(action, subject, action.part.empty() ? servers_name(action) : action.part));
  }
  if (subject.held < LockMode::kShare) return;
  const std::string loop = work_of_program(action, subject);
  const std::string work = loop.empty() ? work_of(action, subject) : loop;
  if (work.empty() || (action.is<op::CreateTable, op::Write>() && is_under_archive_lock(subject))) return;
  const Place since = subject.statements[subject.held_since].place;
  const std::string blocked =
      (subject.held == LockMode::kAccessExclusive ? " still blocks reads and writes of " : " still blocks writes to ") +
      std::string(subject.held_on.kind == ObjectKind::kIndex ? "the table of " : "") + describe(subject.held_on);
  const auto message = [work, blocked](const std::string& line) { return work + " while " + line + blocked; };
  report.add({.message = message("line " + std::to_string(since.line)),
              .safe = loop.empty() ? advice_for_shared_commit(subject) : safe_form_of_loop(subject.orm),
              .citation = Citation{since, message}});
}

}  // namespace

const Rule kWorkUnderLock{
    .id = "work-under-lock",
    .aliases = {"CREATE_INDEX_EXCLUSIVE"},
    .title = "Slow work while holding a blocking lock",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kAny,
    .triggers =
        "A statement that reads or writes many rows (index build, UPDATE, DELETE, INSERT ... SELECT, CREATE TABLE ... "
        "AS, SELECT, validation) follows one that blocks writes to a table in use, in the same transaction. A foreign "
        "key also locks the referenced table. Looking up rows by a constant key does not count. In a tool step, every "
        "read of a table in use counts, also before the lock, because it may stand for a loop.",
    .why =
        "The lock is held until the transaction ends, so writes to that table are blocked throughout the slow "
        "statement. ACCESS EXCLUSIVE also blocks reads.",
    .safe =
        "Put the locking statements in a short migration, and the slow work in another, whose -- syzygy:stage marker "
        "keeps the present stage. With -- syzygy:backfill, an UPDATE or DELETE runs there in batches, each of which "
        "commits separately.",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true},
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
UPDATE orders SET channel = 'web')sql",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}},
              {.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
CREATE INDEX orders_channel ON orders (channel))sql",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}},
              {.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
CREATE TABLE orders_kept AS SELECT * FROM orders)sql",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}},
              {.sql = R"sql(ALTER TABLE orders DISABLE TRIGGER USER;
UPDATE orders SET note = 'web';
ALTER TABLE orders ENABLE TRIGGER USER)sql",
               .claim = Claim{.lock = LockMode::kShareRowExclusive, .scans = true}},
              {.sql = R"sql(ALTER TABLE orders ALTER note SET STORAGE EXTERNAL;
UPDATE orders SET note = 'web')sql"},
              {.sql = R"sql(ALTER TABLE orders DISABLE ROW LEVEL SECURITY;
UPDATE orders SET note = 'web')sql"},
              {.sql = R"sql(CREATE TABLE parcels (order_id bigint REFERENCES orders);
INSERT INTO parcels SELECT id FROM orders)sql",
               .claim = Claim{.lock = LockMode::kShareRowExclusive, .scans = true}}},
    .silent = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
CREATE INDEX CONCURRENTLY orders_channel ON orders (channel))sql"},
               {.sql = R"sql(UPDATE orders SET note = 'web' WHERE id < 10;
ALTER TABLE orders ADD COLUMN channel text)sql"},
               {.sql = R"sql(CREATE TABLE parcels (id bigint);
UPDATE orders SET note = 'x' WHERE id = 1)sql"},
               {.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
UPDATE orders SET channel = 'web' WHERE id = 1)sql"},
               {.sql = R"sql(CREATE TABLE parcels (order_id bigint REFERENCES orders);
INSERT INTO parcels VALUES (1))sql"},
               {.sql = R"sql(BEGIN;
ALTER TABLE orders ADD COLUMN channel text;
COMMIT;
BEGIN;
UPDATE orders SET channel = 'web' WHERE id < 10;
COMMIT)sql"},
               {.sql = R"sql(-- syzygy:no-transaction
ALTER TABLE orders ADD COLUMN channel text;
UPDATE orders SET channel = 'web' WHERE id < 10)sql"}},
    .check = check_work_under_lock,
};

}  // namespace syzygy::migration
