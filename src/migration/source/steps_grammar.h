// steps_grammar.h - the grammar of steps files of format 2, which the Django package shares. Pure; accepts any bytes.
//
// It is read line by line, without regard to SQL. After the header, each of these markers begins a section:
//
//   -- syzygy:step NUMBER KIND STAGE: TITLE
//   -- syzygy:undo NUMBER                      or: -- syzygy:irreversible NUMBER: REASON
//   -- syzygy:define NAME
//
// A line of a section stands for itself, unless it begins with @:
//
//   @include NAME WORD...: REMARK    the definition of that name, with the words in place of {1} to {9}
//   @backfill OPTION...              backfill_sql() of the next lines: UPDATE table / SET ... / WHERE ...;
//   @verify hint=NAME                validation_sql() of the next lines: ALTER TABLE t / ADD CONSTRAINT c / CHECK ...;
//   @verify-key hint=NAME            the same, with FOREIGN KEY in place of CHECK
//   @add-key hint=NAME               the same, without replacing a constraint of that name
//   @+TEXT                           continues one of those lines
//   @@TEXT                           TEXT, whatever it is
//
// Users store this format: add a version, never change it. Errors are clauses: "line 7 is not understood".
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/source/step_work.h"

namespace syzygy::migration::steps_grammar {

inline constexpr std::size_t kWordsMax = 9;                  // of an @include
inline constexpr std::size_t kIncludeDepthMax = 2;           // a guard, and one of its checks
inline constexpr std::size_t kIncludedBytesMax = 64U << 20;  // in all sections; with more, the file is unreadable

template <class Value>
using Parsed = std::expected<Value, std::string>;

// What follows "-- syzygy:" or "@". An option is NAME=VALUE, where a value that is not a word is a JSON string.
struct Directive {
  std::string name;
  std::vector<std::string> words = {};
  std::map<std::string, std::string> options = {};
  std::string remark = {};  // after the colon

  [[nodiscard]] bool has(std::string_view word) const;
  [[nodiscard]] std::string option(const std::string& key) const;  // empty if it is not given
};
std::string text_of(const Directive& directive);

using Lines = std::vector<std::string>;

struct Section {
  Directive marker;
  Lines lines = {};      // as they are written, without the blank ones at the end
  std::size_t line = 0;  // of the marker in its file
};

struct Document {
  std::string header;  // precedes the first section
  std::vector<Section> sections;
};

Parsed<Document> read_document(std::string_view text);
std::string text_of(const Document& document);

// The lines that stand for `text`, in which each of the typed statements begins at its offset. Adds the definitions
// that they name. A statement that is not there in its usual form stays as text.
Lines lines_for(std::string_view text, const std::map<std::size_t, TypedStatement>& statements,
                std::vector<Section>& definitions);

// What a section stands for.
struct Expansion {
  std::string text;
  std::vector<std::size_t> lines;                    // for each line of the text, the line of the file that yields it
  std::map<std::size_t, TypedStatement> statements;  // by their offset in the text
};

// The document must outlive it.
class Expander {
 public:
  explicit Expander(const Document& document);

  Parsed<Expansion> expand(const Section& section);

 private:
  Parsed<std::string> included(const Directive& include, std::size_t depth);
  Parsed<std::string> text_of_line(std::string_view line, std::size_t depth);
  Parsed<TypedStatement> typed(const Directive& directive, const Lines& lines, std::size_t& next);

  std::multimap<std::string, const Section*> definitions_;
  std::size_t included_bytes_ = 0;
};

}  // namespace syzygy::migration::steps_grammar
