#include "migration/source/directives.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <vector>

#include "base/text.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kWordsBytesMax = 160;
constexpr std::string_view kOurName = "syzygy";
constexpr std::array<std::string_view, 10> kKeys = {"stage",   "no-transaction", "depends", "backfill",
                                                    "down",    "ignore-file",    "ignore",  "allow-filtered-rows",
                                                    "no-copy", "allow-shared"};

bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool is_in_name(char c) { return is_letter(c) || c == '_' || (c >= '0' && c <= '9'); }

// Spaces and zero-width characters that web pages, chats and word processors leave in copied text.
constexpr std::array<std::string_view, 19> kBlanks = {
    " ",      "\t",     "\f",     "\v",     "\n",     "\u00a0", "\u2000", "\u2001", "\u2002", "\u2003",
    "\u2004", "\u2005", "\u2006", "\u2007", "\u2008", "\u2009", "\u200a", "\u202f", "\u3000"};
constexpr std::array<std::string_view, 10> kWithoutWidth = {"\u00ad", "\u200b", "\u200c", "\u200d", "\u200e",
                                                            "\u200f", "\u2060", "\u2063", "\ufeff", "\ufe0f"};

std::string letters_of(std::string_view text) {
  std::string letters;
  for (const char c : text) {
    if (is_letter(c)) letters.push_back(c);
  }
  return to_lower(letters);
}

// The edit distance, counting a swap of adjacent letters as one edit.
std::size_t slips_between(std::string_view a, std::string_view b) {
  std::vector<std::size_t> before;
  std::vector<std::size_t> above(b.size() + 1);
  std::iota(above.begin(), above.end(), 0);
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::vector<std::size_t> row(b.size() + 1, i);
    for (std::size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({above[j] + 1, row[j - 1] + 1, above[j - 1] + (a[i - 1] == b[j - 1] ? 0U : 1U)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) row[j] = std::min(row[j], before[j - 2] + 1);
    }
    before = std::move(above);
    above = std::move(row);
  }
  return above[b.size()];
}

struct Key {
  std::string_view key;  // empty if none is close
  bool exact = false;
  std::string_view rest;
};

// The marker key at the start of the text, with any separator between its words.
Key key_of(std::string_view text) {
  for (const std::string_view key : kKeys) {
    std::size_t at = 0;
    std::size_t matched = 0;
    while (matched < key.size() && at < text.size()) {
      if (key[matched] == '-') {
        ++matched;
        while (at < text.size() && (text[at] == '-' || text[at] == '_' || text[at] == ' ')) ++at;
      } else if (to_lower(text.substr(at, 1)).front() == key[matched]) {
        ++matched;
        ++at;
      } else {
        break;
      }
    }
    if (matched == key.size() && (at == text.size() || !is_in_name(text[at]))) return {key, true, text.substr(at)};
  }
  const auto end = std::min(text.find_first_of(" :;,."), text.size());
  const std::string word = to_lower(text.substr(0, end));
  for (const std::string_view key : kKeys) {
    if (slips_between(word, key) <= (key.size() > 4 ? 2U : 1U)) return {key, false, text.substr(end)};
  }
  return {{}, false, text};
}

std::string_view without_front(std::string_view text, std::string_view characters) {
  return text.substr(std::min(text.find_first_not_of(characters), text.size()));
}

}  // namespace

std::string words_of_comment(std::string_view comment) {
  if (comment.starts_with("--") || comment.starts_with("/*")) comment.remove_prefix(2);
  if (comment.ends_with("*/")) comment.remove_suffix(2);
  std::string words;
  const auto take = [&](const auto& characters) {
    const auto found = std::ranges::find_if(characters, [&](auto one) { return comment.starts_with(one); });
    if (found == characters.end()) return false;
    comment.remove_prefix(found->size());
    return true;
  };
  while (!comment.empty() && words.size() < kWordsBytesMax) {
    const bool is_visible_ascii = comment.front() > ' ' && comment.front() <= '~';  // spares the searches
    if (!is_visible_ascii && take(kWithoutWidth)) continue;
    if (!is_visible_ascii && take(kBlanks)) {
      if (!words.empty() && !words.ends_with(' ')) words.push_back(' ');
      continue;
    }
    if (comment.starts_with("\uff1a")) {  // a full-width colon
      words.push_back(':');
      comment.remove_prefix(3);
      continue;
    }
    words.push_back(comment.front());
    comment.remove_prefix(1);
  }
  if (words.ends_with(' ')) words.pop_back();
  return words;
}

std::optional<AlmostOurs> almost_ours(std::string_view words) {
  const std::string_view text = without_front(words, "- ");
  const std::string_view bare = without_front(text, "- *#@!+/=>[]()<{}\"'`|~.:");
  std::size_t end = 0;
  while (end < bare.size() && is_letter(bare[end])) ++end;
  std::string name = to_lower(bare.substr(0, end));
  // "syzygydown" and "syzygy_down", but not syzygyd.
  if (name.starts_with(kOurName) && name != kOurName) {
    if (!key_of(bare.substr(kOurName.size())).exact) return std::nullopt;
    name = kOurName;
    end = kOurName.size();
  }
  const bool is_name = name == kOurName;
  if (!is_name && (name.size() < 4 || slips_between(name, kOurName) > 2)) return std::nullopt;
  const std::string_view behind = bare.substr(end);
  const bool colon = without_front(behind, " ").starts_with(':');
  const Key key = key_of(without_front(behind, " :-_.=;,/|>"));
  const bool joined = !behind.empty() && (is_in_name(behind.front()) ||
                                          (behind.size() > 1 && behind.front() == '.' && is_in_name(behind[1])));
  if (joined && !key.exact) return std::nullopt;  // syzygy_meta, syzygy.toml
  const bool decorated = bare.size() != text.size();
  if ((!is_name || decorated) && !colon && !key.exact) return std::nullopt;
  AlmostOurs found;
  found.certain = colon || key.exact;
  if (key.key.empty()) return found;
  found.meant = std::string(kOurName) + ":" + std::string(key.key);
  const std::string_view value = without_front(key.rest, " :=");
  if (key.key == "stage") {
    const std::string stage = letters_of(value);
    found.meant += stage.starts_with("pre") ? " pre_deploy" : stage.starts_with("post") ? " post_deploy" : "";
  } else if (key.key != "down" && key.key != "no-transaction" && key.key != "allow-filtered-rows" &&
             key.key != "no-copy" && key.key != "allow-shared" && !value.empty()) {
    found.meant += " " + std::string(value);
  }
  return found;
}

std::optional<ForeignDirective> foreign_directive(std::string_view words) {
  struct Row {
    ForeignDirective tool;
    std::string_view begins;  // lowercase, without spaces
    bool whole = false;       // nothing may follow it
  };
  static constexpr ForeignDirective kOfGoose{"goose", "goose", "+goose"};
  static constexpr ForeignDirective kDbmateUp{"dbmate", "dbmate", "migrate:up"};
  static constexpr ForeignDirective kDbmateDown{"dbmate", "dbmate", "migrate:down"};
  static constexpr ForeignDirective kOfNodePgMigrate{"node-pg-migrate", "node-pg-migrate", ""};
  static constexpr ForeignDirective kOfMyBatis{"MyBatis Migrations or dbdeploy", "", ""};
  static constexpr ForeignDirective kOfPlay{"Play's evolutions", "", ""};
  static constexpr ForeignDirective kOfRambler{"rambler", "", ""};
  static constexpr ForeignDirective kHeading{"another tool", "", "", true};
  static constexpr std::array kRows = {
      Row{kOfGoose, "+goose"},
      Row{kOfGoose, "gooseup", true},
      Row{kOfGoose, "goosedown", true},
      Row{kOfGoose, "@gooseup", true},
      Row{kOfGoose, "@goosedown", true},
      Row{kDbmateUp, "migrate:up"},
      Row{kDbmateDown, "migrate:down"},
      Row{kDbmateUp, "migrateup", true},
      Row{kDbmateDown, "migratedown", true},
      Row{{"Atlas", "atlas", ""}, "atlas:txmode"},
      Row{{"sql-migrate", "sql-migrate", "+migrate"}, "+migrate"},
      Row{{"tern", "tern", ""}, "createabove/dropbelow"},
      Row{kOfNodePgMigrate, "upmigration", true},
      Row{kOfNodePgMigrate, "downmigration", true},
      Row{kOfMyBatis, "//@undo"},
      Row{kOfMyBatis, "@undo", true},
      Row{kOfPlay, "!ups"},
      Row{kOfPlay, "!downs"},
      Row{{"micrate", "", ""}, "+micrate"},
      Row{{"Liquibase", "", ""}, "liquibaseformattedsql"},
      Row{kOfRambler, "ramblerup", true},
      Row{kOfRambler, "ramblerdown", true},
      Row{kHeading, "down", true},
      Row{kHeading, "downs", true},
  };
  std::string text = to_lower(without_front(words, "- "));
  std::erase(text, ' ');
  const std::string_view bare =
      without_front(std::string_view(text).substr(0, text.find_last_not_of("-=*#:") + 1), "-=*#");
  for (const Row& row : kRows) {
    if (row.whole ? bare == row.begins : text.starts_with(row.begins)) return row.tool;
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
