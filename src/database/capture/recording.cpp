#include "capture/recording.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "base/sha256.h"
#include "migration/source/orm.h"
#include "migration/source/recorded_reads.h"
#include "migration/sql/editing/edits.h"
#include "migration/sql/text/statements.h"

namespace syzygy::capture {
namespace {

constexpr std::uint64_t kManyRows = 100'000;
constexpr std::size_t kAlteredAlikeMax = 64;  // statements of one shape in a migration
constexpr std::size_t kDigestDigits = 12;

// They affect only what the client sees, or are for the applier to choose.
constexpr std::array<std::string_view, 10> kClientSettings = {"application_name",
                                                              "bytea_output",
                                                              "client_encoding",
                                                              "client_min_messages",
                                                              "extra_float_digits",
                                                              "intervalstyle",
                                                              "jit",
                                                              "session characteristics",
                                                              "transaction",
                                                              "standard_conforming_strings"};

struct Entry {
  const Sent* sent = nullptr;
  Meaning meaning;
  bool routine = false;  // the tool also sends it when nothing is pending

  [[nodiscard]] bool is(Meaning::Role role) const { return meaning.role == role; }
  [[nodiscard]] bool is_done() const { return sent->outcome == Sent::Outcome::kDone; }
  [[nodiscard]] bool is_ddl() const { return is(Meaning::Role::kSchema) || is(Meaning::Role::kOwnSchema); }
  [[nodiscard]] bool is_change() const { return is_ddl() || is(Meaning::Role::kRows); }
  [[nodiscard]] bool ends_migration() const { return is_done() && !meaning.adds.empty(); }
};

std::unexpected<Error> cannot_capture(const std::string& why) {
  return failure(ErrorCode::kFailedPrecondition, "CAPTURE_REFUSED", why);
}

std::string excerpt_of(const Entry& entry) {
  return sanitize_line(migration::excerpt(migration::Dialect::kPostgres, entry.sent->sql));
}

void mark_program(RecordedMigration& migration, std::string_view why) {
  if (migration.program.empty()) migration.program = why;
}

// Each statement of the idle run explains one, and only outside the migrations or at the start of the first.
void mark_routine(std::vector<Entry>& entries, const Transcript& idle) {
  std::map<std::string_view, std::size_t> unexplained;
  for (const Sent& sent : idle.statements) ++unexplained[sent.sql];
  const auto explain = [&](Entry& entry) {
    const auto found = unexplained.find(entry.sent->sql);
    entry.routine = found != unexplained.end() && found->second > 0;
    if (entry.routine) --found->second;
  };
  auto last = entries.rbegin();
  for (; last != entries.rend() && !last->ends_migration(); ++last) explain(*last);
  if (last == entries.rend()) return;
  for (auto first = entries.begin(); !first->ends_migration(); ++first) explain(*first);
}

// Collects RecordedMigration::with_reads, for one migration after another.
class ReadsAndChanges {
 public:
  explicit ReadsAndChanges(const Transcript& run) {
    for (const Sent& sent : run.statements) last_statements_[sent.transaction] = &sent;
  }

  void add_change(const Entry& entry) {
    enter(entry.sent->transaction);
    transactions_.back().push_back(entry.sent->sql);
    has_changed_ = true;
    if (entry.is_ddl()) shapes_.clear();  // the same read now runs under another lock
  }

  void add_read(const Sent& sent) {
    // A transaction keeps its locks while the program reads on a second connection.
    const bool holds_locks = has_changed_ && last_statements_.at(transaction_) > &sent;
    // A loop over a seed table repeats its inner queries.
    if (!shapes_.insert(migration::without_constants(sent.sql)).second) return;
    if (!holds_locks) enter(sent.transaction);
    transactions_.back().push_back(std::string(migration::kReadLabel) + " " + sent.sql);
    has_reads_ = true;
  }

  std::vector<std::vector<std::string>> take() {
    if (!has_reads_) transactions_.clear();
    has_reads_ = has_changed_ = false;
    shapes_.clear();
    return std::exchange(transactions_, {});
  }

 private:
  void enter(std::size_t transaction) {
    if (!transactions_.empty() && transaction == transaction_) return;
    transactions_.emplace_back();
    transaction_ = transaction;
    has_changed_ = false;
  }

  std::map<std::size_t, const Sent*> last_statements_;  // by transaction
  std::vector<std::vector<std::string>> transactions_;
  std::size_t transaction_ = 0;  // the last of them
  bool has_changed_ = false;     // in that one
  bool has_reads_ = false;
  std::set<std::string> shapes_;  // of the reads since the last DDL
};

class TranscriptCutter {
 public:
  TranscriptCutter(const Tool& tool, const Transcript& run) : tool_(tool), with_reads_(run) {}

  Result<void> add(const Entry& entry) {
    if (entry.is(Meaning::Role::kRecord)) return entry.is_done() ? add_record(entry) : Result<void>{};
    if (entry.is(Meaning::Role::kBookkeeping)) return {};
    const bool opens_run = recording_.migrations.empty() && current_.transactions.empty();
    if (entry.is_ddl() && opens_run && (entry.routine || entry.is(Meaning::Role::kOwnSchema))) {
      if (entry.is_done()) recording_.setup.push_back(entry.sent->sql);
      return {};
    }
    if (entry.is(Meaning::Role::kSetting) && entry.is_done()) add_setting(entry);
    if (entry.routine) return {};
    mark_program(current_, entry.meaning.program);
    if (entry.sent->outcome == Sent::Outcome::kFailed) mark_program(current_, "it continues after an error");
    if (entry.is_change()) add_change(entry);
    if (entry.meaning.reads_table && entry.sent->outcome != Sent::Outcome::kFailed) with_reads_.add_read(*entry.sent);
    return {};
  }

  Result<Recording> finish(bool complete) {
    if (!complete || (first_change_ == nullptr && current_.record.replaces.empty())) return std::move(recording_);
    if (first_change_ == nullptr) {
      return cannot_capture("the tool removed " + escape_controls(current_.record.replaces.front()) + " from " +
                            to_string(tool_.history) + "; check that run under [capture] only migrates forwards");
    }
    return cannot_capture(
        "the tool changed the database without then recording a migration in " + to_string(tool_.history) + ": " +
        excerpt_of(*first_change_) +
        "\nCheck history and ignore under [capture] in syzygy.toml, and that run does nothing but migrate");
  }

 private:
  Result<void> add_record(const Entry& entry) {
    const Meaning& meaning = entry.meaning;
    if (meaning.adds.size() > 1) {
      return cannot_capture(
          "the tool recorded several migrations at once, as if it had loaded a schema instead of "
          "migrating. Start from a dump: syzygy capture --baseline DUMP");
    }
    const auto is_invalid = [](const std::string& id) { return id.empty() || sanitize_line(id) != id; };
    if (std::ranges::any_of(meaning.adds, is_invalid) || std::ranges::any_of(meaning.removes, is_invalid)) {
      return cannot_capture("cannot find the migration's ID in this statement: " + excerpt_of(entry) +
                            "\nCheck the column that history names under [capture] in syzygy.toml");
    }
    migration::ToolRecord& record = current_.record;
    record.replaces.insert(record.replaces.end(), meaning.removes.begin(), meaning.removes.end());
    if (meaning.adds.empty()) return {};
    record.table = tool_.history;
    record.id = meaning.adds.front();
    if (!ids_.insert(record.id).second) {
      return cannot_capture("the tool recorded migration " + escape_controls(record.id) +
                            " twice, as for several schemas. Make run under [capture] migrate only one");
    }
    current_.with_reads = with_reads_.take();
    recording_.migrations.push_back(std::exchange(current_, {}));
    first_change_ = nullptr;
    transactions_.clear();
    // Alone, the next migration would not be in the same transaction.
    std::erase_if(settings_, [](const Entry* setting) { return setting->meaning.local && !setting->routine; });
    return {};
  }

  void add_setting(const Entry& entry) {
    const std::string& name = entry.meaning.setting;
    if (std::ranges::count(kClientSettings, name) > 0 || (entry.routine && name.ends_with("_timeout"))) return;
    if (first_change_ != nullptr && first_change_->sent->connection == entry.sent->connection && !entry.routine) {
      append(entry);
    }
    std::erase_if(settings_, [&](const Entry* earlier) {
      const bool overridden = earlier->meaning.setting == name && earlier->meaning.local == entry.meaning.local;
      return earlier->sent->connection == entry.sent->connection && (name.empty() || overridden);
    });
    if (!name.empty()) settings_.push_back(&entry);
  }

  void add_change(const Entry& entry) {
    const Sent& sent = *entry.sent;
    if (sent.outcome == Sent::Outcome::kRolledBack) mark_program(current_, "it rolls back a change");
    if (!entry.is_done()) return;
    if (sent.unrenderable || sent.sql.contains('\r') || !is_utf8(sent.sql)) {
      mark_program(current_, "it sends a value that a SQL file cannot hold");
    }
    current_.sees_row_counts = current_.sees_row_counts || entry.meaning.count_varies;
    if (first_change_ == nullptr) {
      first_change_ = &entry;
      for (const Entry* setting : settings_for(sent)) {
        setting->meaning.local ? append(*setting) : current_.settings.push_back(setting->sent->sql);
      }
    }
    // A file has one session.
    const Sent& first = *first_change_->sent;
    const auto text = [](const Entry* setting) -> const std::string& { return setting->sent->sql; };
    if (sent.connection != first.connection &&
        !std::ranges::equal(settings_for(sent), settings_for(first), {}, text, text)) {
      mark_program(current_, "it writes on two connections with different settings");
    }
    append(entry);
  }

  [[nodiscard]] std::vector<const Entry*> settings_for(const Sent& sent) const {
    std::vector<const Entry*> in_force;
    for (const Entry* setting : settings_) {
      const bool ended = setting->meaning.local && setting->sent->transaction != sent.transaction;
      if (setting->sent->connection == sent.connection && !ended) in_force.push_back(setting);
    }
    return in_force;
  }

  void append(const Entry& entry) {
    const std::size_t transaction = entry.sent->transaction;
    if (transactions_.empty() || transactions_.back() != transaction) {
      if (std::ranges::count(transactions_, transaction) > 0)
        mark_program(current_, "it writes on two connections at once");
      transactions_.push_back(transaction);
      current_.transactions.emplace_back();
    }
    current_.transactions.back().push_back(entry.sent->sql);
    with_reads_.add_change(entry);
  }

  const Tool& tool_;
  Recording recording_;
  std::set<std::string> ids_;
  std::vector<const Entry*> settings_;  // in force, of all connections
  RecordedMigration current_;
  const Entry* first_change_ = nullptr;    // of current_
  std::vector<std::size_t> transactions_;  // likewise
  ReadsAndChanges with_reads_;
};

std::multiset<std::string> changes_of(const RecordedMigration& migration) {
  std::multiset<std::string> changes;
  for (const auto& transaction : migration.transactions) changes.insert(transaction.begin(), transaction.end());
  return changes;
}

// A setting can carry a value to a later statement.
std::multiset<std::string> changes_and_settings_of(const RecordedMigration& migration) {
  std::multiset<std::string> all = changes_of(migration);
  all.insert(migration.settings.begin(), migration.settings.end());
  return all;
}

// As in 2026-03-09, events_2026_03 or 20260309, but not inside a hash.
bool names_month(std::string_view sql, int year, int month) {
  for (const std::string_view separator : {"", "-", "_", "/", "m"}) {
    const std::string text = fmt::format("{}{}{:02}", year, separator, month);
    for (auto at = sql.find(text); at != std::string_view::npos; at = sql.find(text, at + 1)) {
      if (at == 0 || std::isxdigit(static_cast<unsigned char>(sql[at - 1])) == 0) return true;
    }
  }
  return false;
}

// Whether a literal begins with a date that the source does not spell out.
bool has_computed_date(std::string_view sql, std::string_view source) {
  constexpr std::string_view kDate = "'0000-00-00";
  const auto fits = [](char c, char pattern) { return pattern == '0' ? c >= '0' && c <= '9' : c == pattern; };
  for (;;) {
    const auto date = std::ranges::search(sql, kDate, fits);
    if (date.empty()) return false;
    if (!source.contains(std::string_view(date.begin() + 1, date.end()))) return true;
    sql = std::string_view(date.end(), sql.end());
  }
}

// Empty if there is none.
std::string doubt_about(const RecordedMigration& migration, int year, int month) {
  const std::string source = migration.source ? without_down_code(migration.source->text) : "";
  const bool only_merges = migration.record.replaces.size() > 1 && !has_condition(source);
  if (migration.transactions.empty() && !only_merges) return "it sent no SQL";
  for (const std::string& sql : changes_and_settings_of(migration)) {
    if (names_month(sql, year, month) || has_computed_date(sql, source)) return "it may use the current date";
  }
  if (const std::string_view input = outside_input_of(source); !input.empty()) return "it uses " + std::string(input);
  if (has_error_handler(source)) return "it may continue after an error";
  if (!migration.sees_row_counts) return {};
  if (!migration.source) return "it may test a row count, and its code was not found (set sources under [capture])";
  // Many revisions test only the SQL dialect.
  if (orm_of(migration.record) == migration::Orm::kSqlAlchemy && !asks_sqlalchemy_for_row_count(source)) return {};
  return has_condition(source) ? "it has a condition, which may test a row count" : "";
}

template <class Texts>
std::string short_digest(const Texts& texts) {
  std::string all;
  for (const std::string& text : texts) all += std::to_string(text.size()) + ":" + text;
  return sha256_hex(all).substr(0, kDigestDigits);
}

std::string digest_of_shapes(const RecordedMigration& migration) {
  std::set<std::string> shapes;
  for (const std::string& sql : changes_of(migration)) shapes.insert(migration::without_constants(sql));
  return short_digest(shapes);
}

std::string digest_as_program(const RecordedMigration& migration) {
  // A source without a name may include the files of later migrations.
  const bool has_own_file = migration.source && !migration.source->name.empty();
  return digest_of_shapes(migration) +
         (has_own_file ? short_digest(std::array{squeezed_code(migration.source->text)}) : "");
}

}  // namespace

Result<Recording> cut_transcript(const Transcript& run, const Transcript& idle, bool complete, const Tool& tool,
                                 const SystemCatalog& catalog) {
  std::vector<Entry> entries;
  for (const Sent& sent : run.statements) entries.push_back({&sent, meaning_of(sent, tool, catalog)});
  mark_routine(entries, idle);
  TranscriptCutter cutter(tool, run);
  for (const Entry& entry : entries) SYZYGY_TRY(cutter.add(entry));
  return cutter.finish(complete);
}

std::vector<std::string> setup_in(const Transcript& run, const Tool& tool, const SystemCatalog& catalog) {
  std::vector<std::string> setup;
  for (const Sent& sent : run.statements) {
    const Entry entry{&sent, meaning_of(sent, tool, catalog)};
    if (entry.is_ddl() && entry.is_done()) setup.push_back(sent.sql);
  }
  return setup;
}

RowCountFilter misreport_row_counts(WrongCount wrong, const Tool& tool, const SystemCatalog& catalog,
                                    const std::set<std::size_t>& spared) {
  return [&, wrong, position = std::size_t{0}, altered = std::uint64_t{0},
          by_shape = std::map<std::string, std::set<std::string>>()](const Sent& sent, std::uint64_t count) mutable {
    const Meaning meaning = meaning_of(sent, tool, catalog);
    if (!meaning.adds.empty()) {
      ++position;
      by_shape.clear();
    }
    if (!meaning.count_varies || spared.contains(position)) return count;
    std::set<std::string>& alike = by_shape[migration::without_constants(sent.sql)];
    if (alike.size() == kAlteredAlikeMax || !alike.insert(sent.sql).second) return count;
    // The numbers differ, for a program that compares two counts.
    const std::uint64_t few = wrong == WrongCount::kOne ? 1 : 0;
    return count == few ? kManyRows + altered++ : few;
  };
}

void mark_differences(Recording& first, const Recording& second) {
  std::map<std::string_view, const RecordedMigration*> others;
  for (const RecordedMigration& other : second.migrations) others.emplace(other.record.id, &other);
  for (RecordedMigration& migration : first.migrations) {
    const auto other = others.find(migration.record.id);
    if (other == others.end() || !other->second->program.empty() ||
        changes_and_settings_of(migration) != changes_and_settings_of(*other->second)) {
      mark_program(migration, "it generates values or depends on a row count");
    }
  }
}

void mark_doubts(Recording& recording, int year, int month) {
  for (RecordedMigration& migration : recording.migrations)
    mark_program(migration, doubt_about(migration, year, month));
}

std::string digest_of(const RecordedMigration& migration) {
  if (!migration.program.empty()) return digest_as_program(migration);
  return digest_of_shapes(migration) + short_digest(changes_of(migration));
}

bool matches_digest(const RecordedMigration& migration, const std::string& digest) {
  // The last is that of a program whose source was not found at the time.
  return digest == digest_of(migration) || digest == digest_as_program(migration) ||
         digest == digest_of_shapes(migration);
}

bool matches_shapes(const RecordedMigration& migration, const std::string& digest) {
  return digest.starts_with(digest_of_shapes(migration));
}

}  // namespace syzygy::capture
