#include "migration/rules/linter/fingerprint.h"

#include <array>
#include <span>
#include <unordered_map>

#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// `current` must not occur in any message that did not have `released` in its place. Never edit `released`.
struct Rewording {
  std::string_view current;
  std::string_view released;
};

constexpr auto kRewordedFindings = std::to_array<Rewording>({
    {" and scans it under a lock, because no known CHECK implies the partition bounds",
     " and reads all of it under a lock, as no CHECK is known that spares it"},
    {": this fails on a non-empty table and breaks old code's inserts",
     ": it fails on a table with rows, and breaks what old code inserts"},
    {": the table is rewritten while blocking reads and writes", ": the table is written anew while everything waits"},
    {", which rewrites the table while blocking reads and writes",
     ", which writes the table anew while everything waits"},
    {", and the other tables in its list", ""},
    {"CLUSTER rewrites ", "CLUSTER writes "},
    {"VACUUM FULL rewrites ", "VACUUM FULL writes "},
    {"SET ACCESS METHOD rewrites ", "SET ACCESS METHOD writes "},
    {" and blocks reads and writes until it finishes", " anew while everything waits"},
    {" while blocking reads and writes", " while everything waits"},
    {" while blocking writes to it", " while writes to it wait"},
    {" while blocking writes to both", " while writes to both wait"},
    {" while blocking writes", " while writes wait"},
    {" while blocking its readers", " while its readers wait"},
    {", which blocks writes briefly and then fires on old code's writes", ": writes wait for it, and then run it"},
    {", which briefly blocks writes", ": writes wait for it, and then run it"},
    {", so old code's inserts fail", ", so that what old code inserts fails"},
    {": every table that uses the domain is scanned, and old code may violate it",
     ": every table with a column of it is scanned, and old code may not keep it"},
    {", which old code may violate", ", which old code may not keep"},
    {" and everything that depends on it", " and whatever depends on it"},
    {" while old code still references it", " while old code still names it"},
    {", which old code relies on", ", which old code leaves to it"},
    {" lock on its table", " lock of its table"},
    {": new code's inserts fail until this migration has run", ": until this ran, what new code inserts fails"},
    {", including all its contents", ", with all that is in it"},
    {" while old code may still use its objects", " while old code may still use what is in it"},
    {"drops the unique ", "drops uniqueness "},
    {", which old code may need for ON CONFLICT", ", which ON CONFLICT of old code may need"},
    {"syzygy migrate stops if its policies hide rows, and other tools skip them",
     "rows that its policies hide are skipped without an error"},
    {" and all its data", " with all it holds"},
    {" only if it does not exist, so an INVALID index from a failed build would be kept",
     " only if there is none, and one that a failed build left INVALID counts"},
    {" bytes, and the server truncates it to 63: ", " bytes, and the server keeps 63: "},
    {" is a key of at most 32 bits", " is a key of 32 bits or fewer"},
    {": readers may now see NULL", ": readers may meet a NULL"},
    {": readers may now see values that it rejected", ": readers may meet what it kept out"},
    {", which cannot hold every value that old code writes", ", which does not hold all that old code writes"},
    {", which may not hold every value that old code writes", ", which may hold less than what old code writes"},
    {" without a lock_timeout, blocking the queries queued behind it",
     " without a lock_timeout, and everybody behind it"},
    {"has no down migration, unlike others in this directory", "has no down migration, as others here have"},
    {" cannot run in a transaction, but this migration runs in one",
     " cannot run in a transaction, and this migration is one"},
    {" has no effect in a transaction, but this migration runs in one",
     " does nothing in a transaction, and this migration is one"},
    {", and PostgreSQL requires the key to include that column", ", and PostgreSQL refuses a key without that"},
    {", which is part of the partition key", ", which tells its partitions apart"},
    {", and there is no down migration to restore them", ", and nothing brings them back"},
    {", and there is no down migration to restore the old values", ", and nothing brings the old values back"},
    {": old code uses only the old name, new code only the new one",
     ": old code knows only the old name, new code only the new one"},
    {"revokes privileges that old code may still need", "revokes rights that old code may still use"},
    {", which rebuilds ", ", which builds "},
    {", which old code may not expect", ", which old code is not written for"},
    {"enables row-level security", "turns row level security on"},
    {"; prefer an identity column, which manages its own sequence",
     "; an identity column keeps its sequence to itself"},
    {", which old code may still leave NULL", ", which old code may still leave empty"},
    {" while still holding the lock taken to add it", " while the lock that adding it took is still held"},
    {"; text with a CHECK is easier to change", "; text with a CHECK changes more easily"},
    {" while blocking writes to the referenced ", " while it keeps writes out of "},
    {" still blocks reads and writes of ", " still keeps everybody out of "},
    {" still blocks writes to ", " still keeps writes out of "},
    {"\", which is not a known rule", "\", which is no rule"},
    {"this ignore has no effect without a reason; append: because REASON",
     "ignores without a reason, and is not heeded: write because and why"},
    {"this ignore does not name a rule", "ignores, and does not say which rule"},
    {" outside a string or comment", " where SQL has names and operators"},
    {"PostgreSQL 18's grammar", "PostgreSQL 17's grammar"},
    {"): fix it, unless it is newer syntax", "): mend it, unless it is newer syntax"},
    {"): it cannot be analysed", "): nothing can be said of it"},
    {"is parsed with PostgreSQL ", "is judged by PostgreSQL "},
    {" too deeply to analyse", " too deep to judge"},
    {" too large to analyse", " too large to judge"},
    {", but Syzygy applies SQL only to PostgreSQL and SQLite. To coordinate another migration tool across clusters, "
     "run it with syzygy exec",
     ", and Syzygy applies SQL to PostgreSQL and SQLite. Let the tool that these files are for run them, once for all "
     "clusters, under syzygy exec"},
    {"old code works with floating-point numbers", "that holds every value that old code writes"},
    {"LOGGED rewrites ", "LOGGED writes "},
});

// Errors from migration/source and split_statements(), which the rule `unreadable` reports.
constexpr auto kRewordedFileErrors = std::to_array<Rewording>({
    {", or finish the earlier migrations, run flyway migrate -target=VERSION with its version, and then syzygy history "
     "adopt",
     ""},
    {" is not supported; use none or file", " is not known; known are none and file"},
    {" is not supported; end statements with semicolons, and put function bodies in dollar quotes",
     " is not read; end the statements with semicolons, which function bodies in dollar quotes may hold"},
    {" archives are not supported; keep only the migration in the file",
     " puts several files into one, which is not read; write the migration alone"},
    {"\" is not a known dbmate option; use transaction:false or transaction:true",
     "\" is no option of dbmate that is known; known are transaction:false and transaction:true"},
    {" appears after -- migrate:down", " stands below -- migrate:down"},
    {" appears before -- ", " stands before -- "},
    {", but the directory is in dbmate format; add it above", ", and the directory is dbmate's; write it above"},
    {", but the directory is in goose format; add it above", ", and the directory is goose's; write it above"},
    {", but the directory is in sql-migrate format; add it above",
     ", and the directory is sql-migrate's; write it above"},
    {"the file name begins or ends with a space; rename it",
     "a blank stands at the beginning or the end of the file's name; rename it without"},
    {" must end in lowercase .sql", " must end in .sql, in small letters"},
    {", or load their data outside migrations", ", or load their data by another way"},
    {", or load its data outside migrations", ", or load its data by another way"},
    {"which is not in this directory; use a migration's number",
     "which this directory does not hold; name its numbers"},
    {"\" is not a supported setting; syzygy supports ", "\" is no setting that syzygy can follow; it knows "},
    {"is not a supported condition; syzygy supports ", "is no rule that syzygy can follow; it knows "},
    {" would differ from region to region", " would differ from cluster to cluster"},
    {", or, if it is literal text, write ", ", or, if it is meant as it stands, write "},
    {" is not allowed in Flyway's format; the down migration is the file U",
     " has no place in Flyway's format; the way back is the file U"},
    {" is not allowed in a down migration; put it in the up migration",
     " has no place in a way back; write it in the way up"},
    {" is not allowed in a down migration; move it to the ", " has no place in a way back; write it in the "},
    {" is not allowed here; the down migration is the ", " has no place here; the way back is the "},
    {" is not allowed in a .down.sql file, which is already the down migration",
     " has no place in a .down.sql file, which is the way back as a whole"},
    {" is not allowed ", " has no place "},
    {". For refinery, where a U file is an up migration, pass --format refinery", ""},
    {"this is a down migration, but there is no ", "there is a way back, but no "},
    {"in this format the down migration is the file ", "in this format the way back is the file "},
    {", which has no down migrations", ", which has no way back: its migrations only go forwards"},
    {"; renumber the one that is not applied anywhere yet", "; renumber the one that was applied nowhere yet"},
    {"the file name does not begin with a number; rename it to ", "the file's name begins with no number; call it "},
    {"\" is not a known migration format; use one of: ", "\" is no known format of a migrations directory; known are "},
    {"\" is not a known goose directive; use one of ", "\" is no directive of goose that is known; known are "},
    {"\" is not a known sql-migrate directive; use one of ",
     "\" is no directive of sql-migrate that is known; known are "},
    {"-- syzygy:backfill [background], ", ""},
    {"-- syzygy:allow-filtered-rows, ", ""},
    {"-- syzygy:allow-shared, ", ""},
    {"-- syzygy:no-copy, ", ""},
    {". A SET above it may change only TimeZone, DateStyle, IntervalStyle or search_path", ""},
    {"the markers are: -- syzygy:stage", "known are: -- syzygy:stage"},
    {" precedes statements that look like a down migration, but they would run as part of the up migration. Mark them "
     "as this directory's format requires (-- syzygy:down in plain files), or reword the comment",
     " stands above statements that look like a way back, and they would run as part of the way up. Write the way back "
     "as this directory's format has it (-- syzygy:down in plain files); if it is none, say more in the comment"},
    {"; put the down migration below -- syzygy:down", "; write the way back below -- syzygy:down"},
    {", but this directory is read in another format, which would ignore it. Pass --format ",
     ", and this directory is read in another format, in which it would be left unseen. Give --format "},
    {"'s; otherwise remove the line", "'s; else remove the line"},
    {" recognises, so the statements below it would run immediately; write -- ",
     " looks for, which would run what stands below it at once: write -- "},
    {"a marker must be in a line comment of its own: -- ", "a marker stands in a line comment of its own: -- "},
    {" looks like a misspelled marker and would be ignored; write -- ",
     " is nearly a marker, and would be left unseen; write -- "},
    {" begins with syzygy but is not a marker; ", " begins with syzygy and is no marker; "},
    {". If it is an ordinary comment, begin it with another word", ". If it is a remark, begin it with another word"},
    {"\" is not a stage; write", "\" is no stage; write"},
    {" takes either ids or none, not both", " names ids and none; it is either"},
    {"the down migration precedes -- Up Migration", "the way back stands above -- Up Migration"},
    {" runs the whole file as the up migration, including the down section;",
     " runs the whole file on the way up, the way back with it;"},
    {": the down migration is defined twice, under", ": the way back is written twice, under"},
    {", or let the format be detected", ", or leave the format to be recognised"},
    {"a second section: put the whole up migration below one", "a second section: put all of the way up below one"},
    {"; put the up migration first", "; put the way up first"},
    {"names a file that includes itself", "names a file that holds itself"},
    {"only tern can evaluate; write the resulting SQL", "only tern can work out; write the SQL that it stands for"},
    {"; give this user permission to read it", "; give this user the right to read it"},
    {"; the symbolic links form a loop: replace the link with the file",
     "; the symbolic links lead in a circle: replace the link by the file"},
    {"; the symbolic link is broken: replace it with the file",
     "; a symbolic link leads nowhere: replace it by the file"},
    {"a carriage return is not followed by a line feed", "a carriage return stands without a line feed"},
    {"the file is not valid UTF-8; save it as UTF-8",
     "the file is not valid UTF-8; convert it (iconv -f LATIN1 -t UTF-8, or whatever it was saved as)"},
    {"\" is a psql command, not SQL; ", "\" is a command of psql, which the server does not know; "},
    {" is a command of the sqlite3 shell, not SQL; write SQL instead",
     " is a command of the sqlite3 shell, which the library does not know; write SQL instead"},
    {" needs a data stream, which a migration does not have; write INSERT",
     " moves its data beside the SQL, as psql does it; a migration cannot: write INSERT"},
    // Hints that the hashed wording lacks.
    {"; keep only one of them", ""},
    {". The file then runs only when its text changes, not at every deployment", ""},
    {". Once restored, a pending migration will run", ""},
    {"; move it below that line", ""},
    {"; add it after the statement", ""},
    {"; end that one first with -- +goose StatementEnd", ""},
    {"; add that above the statement, or remove this line", ""},
    {"; put one of each around the statement", ""},
    {"; insert a line break before it", ""},
    {"; remove the text after it", ""},
    {"; for example, -- syzygy:depends 0041", ""},
    {"; remove none or the ids", ""},
    {"; remove the marker and the statements below it", ""},
    {"; correct the TOML syntax there", ""},
    {"; use fewer nested defaults", ""},
    {"; write ${NAME:OFFSET} or ${NAME:OFFSET:LENGTH}", ""},
    {"; write ${NAME} or ${NAME:-DEFAULT}", ""},
    {"; export that variable and rerun the command", ""},
    {"; remove the circular include", ""},
    {"; add the file, or correct its path", ""},
    {"; check the path and its file system, then rerun the command", ""},
    {"; add the closing delimiter", ""},
    {"; add it where the statement needs it", ""},
});

// Indexes a table by the first bytes of each phrase, because a report can have 100,000 findings.
class Translator {
 public:
  explicit Translator(std::span<const Rewording> table) {
    for (const Rewording& one : table) by_prefix_.emplace(one.current.substr(0, kPrefixBytes), &one);
  }

  [[nodiscard]] std::string translate(std::string_view message) const {
    std::string released;
    while (!message.empty()) {
      const Rewording* found = longest_at_start(message);
      released += found != nullptr ? found->released : message.substr(0, 1);
      message.remove_prefix(found != nullptr ? found->current.size() : 1);
    }
    return released;
  }

 private:
  static constexpr std::size_t kPrefixBytes = 8;  // no phrase is shorter

  [[nodiscard]] const Rewording* longest_at_start(std::string_view text) const {
    const Rewording* longest = nullptr;
    for (auto [entry, end] = by_prefix_.equal_range(text.substr(0, kPrefixBytes)); entry != end; ++entry) {
      const Rewording* one = entry->second;
      if (!text.starts_with(one->current)) continue;
      if (longest == nullptr || one->current.size() > longest->current.size()) longest = one;
    }
    return longest;
  }

  std::unordered_multimap<std::string_view, const Rewording*> by_prefix_;
};

}  // namespace

std::string released_wording(const Rule& rule, std::string_view message) {
  static const Translator kFindings(kRewordedFindings);
  static const Translator kFileErrors(kRewordedFileErrors);
  return (&rule == &kUnreadable ? kFileErrors : kFindings).translate(message);
}

std::string wording_of_source_builds(const Rule& rule, std::string_view message) {
  static constexpr auto kGrammar = std::to_array<Rewording>({{"PostgreSQL 17's grammar", "PostgreSQL 15's grammar"}});
  static const Translator kTranslator(kGrammar);
  return kTranslator.translate(released_wording(rule, message));
}

std::string wording_as_windows_1252(std::string_view message) {
  static constexpr auto kEncoding = std::to_array<Rewording>({{"iconv -f LATIN1 ", "iconv -f WINDOWS-1252 "}});
  static const Translator kTranslator(kEncoding);
  return kTranslator.translate(released_wording(kUnreadable, message));
}

std::string wording_as_narrowing(std::string_view message) {
  const std::string change(message.substr(0, message.rfind(", whose values")));
  return released_wording(kNarrowType, change + ", which cannot hold every value that old code writes");
}

}  // namespace syzygy::migration
