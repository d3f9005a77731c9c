#include "migration/rules/diagnostics/tool_syntax.h"

#include <algorithm>
#include <array>

#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

struct NoTransactionSyntax {
  std::string_view format;
  std::string_view mark;      // on a line of its own
  std::string_view below;     // further lines that the mark needs
  bool in_a_sentence = true;  // the mark can replace ours within a sentence
  // For "write ... into the file", where the mark alone would not do.
  std::string_view write = {};
};
constexpr std::string_view kIntoFile = kNoTransactionAdvice.substr(kOutsideMark.size());

constexpr std::array kNoTransactionSyntax = {
    NoTransactionSyntax{"goose", "-- +goose NO TRANSACTION", "-- +goose Up\n"},
    NoTransactionSyntax{"dbmate", "-- migrate:up transaction:false", "", true, "transaction:false after -- migrate:up"},
    // Atlas reads the directive only above an empty line.
    NoTransactionSyntax{"atlas", "-- atlas:txmode none", "\n", true,
                        "-- atlas:txmode none above an empty line at the top of the file"},
    NoTransactionSyntax{"sqlx", "-- no-transaction", "", true, "-- no-transaction into the first line of the file"},
    NoTransactionSyntax{"sql-migrate", "-- +migrate Up notransaction", "", true, "notransaction after -- +migrate Up"},
    NoTransactionSyntax{"tern", "---- tern: disable-tx ----", ""},
    NoTransactionSyntax{"flyway", "-- with executeInTransaction=false in NAME.sql.conf beside the file", "", false,
                        "executeInTransaction=false into NAME.sql.conf beside the file"},
    NoTransactionSyntax{"diesel", "-- with run_in_transaction = false in metadata.toml beside the file", "", false,
                        "run_in_transaction = false into metadata.toml beside the file"},
    NoTransactionSyntax{"prisma", "-- alone in its migration.sql: Prisma then runs it outside of a transaction", "",
                        false},
    NoTransactionSyntax{"golang-migrate", "-- alone in its file: golang-migrate then runs it outside of a transaction",
                        "", false},
    NoTransactionSyntax{"supabase", "-- alone in its file, which then runs outside of a transaction", "", false},
};

struct DownSyntax {
  std::string_view format;
  std::string_view preposition;
  std::string_view place;
};

constexpr std::string_view kOutsideDirectory = "outside this directory, since ";
constexpr std::array kDownSyntax = {
    DownSyntax{"goose", "below ", "-- +goose Down"},
    DownSyntax{"dbmate", "below ", "-- migrate:down"},
    DownSyntax{"sql-migrate", "below ", "-- +migrate Down"},
    DownSyntax{"node-pg-migrate", "below ", "-- Down Migration"},
    DownSyntax{"tern", "below ", "---- create above / drop below ----"},
    DownSyntax{"drizzle", "in ", "a file NAME.down.sql beside it"},
    DownSyntax{"golang-migrate", "in ", "a file NAME.down.sql beside NAME.up.sql"},
    DownSyntax{"sqlx", "in ", "a file NAME.down.sql beside NAME.up.sql"},
    DownSyntax{"prisma", "in ", "a file down.sql beside it"},
    DownSyntax{"diesel", "in ", "a file down.sql beside it"},
    DownSyntax{"flyway", "in ", "a file whose name has U in place of V"},
    DownSyntax{"supabase", kOutsideDirectory, "Supabase has none"},
    DownSyntax{"atlas", kOutsideDirectory, "Atlas has none"},
    DownSyntax{"refinery", kOutsideDirectory, "refinery has none"},
};

// Replaces the parenthesis, or else the rest of the sentence, that recommends our down section.
std::string without_down_mark(std::string_view format, std::string advice) {
  const std::size_t mark = advice.find(kDownMark);
  const auto own = std::ranges::find(kDownSyntax, format, &DownSyntax::format);
  if (mark == std::string::npos || own == kDownSyntax.end()) return advice;
  if (const auto close = advice.find(')', mark); mark > 0 && advice[mark - 1] == '(' && close != std::string::npos) {
    return advice.replace(mark, close - mark, own->place);
  }
  const std::size_t below = advice.find("below " + std::string(kDownMark));
  if (below == std::string::npos) return advice;
  const std::size_t end = std::min({advice.find(". ", mark), advice.find(", and", mark), advice.size()});
  return advice.replace(below, end - below, std::string(own->preposition).append(own->place));
}

std::string with_own_outside_mark(std::string_view format, std::string_view advice) {
  const auto words = std::ranges::find(kNoTransactionSyntax, format, &NoTransactionSyntax::format);
  std::string said;
  while (!advice.empty()) {
    const auto mark = words != kNoTransactionSyntax.end() ? advice.find(kOutsideMark) : std::string_view::npos;
    said += advice.substr(0, mark);
    if (mark == std::string_view::npos) break;
    advice.remove_prefix(mark + kOutsideMark.size());
    if (!words->write.empty() && advice.starts_with(kIntoFile)) {
      said += words->write;
      advice.remove_prefix(kIntoFile.size());
      continue;
    }
    const bool a_line = advice.starts_with('\n');
    said += a_line || words->in_a_sentence ? words->mark : kOutsideMark;
    if (!a_line) continue;
    advice.remove_prefix(1);
    (said += '\n') += words->below;
  }
  return said;
}

}  // namespace

std::string in_words_of(std::string_view format, std::string_view advice) {
  return without_down_mark(format, with_own_outside_mark(format, advice));
}

}  // namespace syzygy::migration
