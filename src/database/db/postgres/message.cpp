#include "db/postgres/message.h"

#include <algorithm>
#include <charconv>

#include "base/utf8.h"
#include "db/quote.h"

namespace syzygy::db {
namespace {

constexpr std::size_t kSummaryBytesMax = 1'000;
constexpr std::size_t kSummaryLineBytesMax = 400;
constexpr std::string_view kSeparator = "\n;\n";  // the previous statement may end in a line comment

bool continues_character(char byte) { return (static_cast<unsigned char>(byte) & 0xC0u) == 0x80u; }

std::string as_comment(std::string_view statement) {
  std::size_t end = std::min(statement.size(), kSummaryLineBytesMax);
  while (end > 0 && end < statement.size() && continues_character(statement[end])) --end;
  std::string line(statement.substr(0, end));
  std::ranges::replace_if(line, [](char c) { return c == '\n' || c == '\r'; }, ' ');
  return "-- " + line + "\n";
}

}  // namespace

std::string with_literals(const Query& query) {
  const std::string& sql = query.sql;
  std::string text;
  char quote = 0;
  for (std::size_t i = 0; i < sql.size(); ++i) {
    const char c = sql[i];
    if (quote == 0 && c == '$') {
      std::size_t number = 0;
      const char* end = std::from_chars(sql.data() + i + 1, sql.data() + sql.size(), number).ptr;
      if (number >= 1 && number <= query.params.size()) {
        const std::string_view value = query.params[number - 1];
        text += quoted_literal(value.substr(0, value.find('\0')));  // a NUL would end the whole message
        i = static_cast<std::size_t>(end - sql.data()) - 1;
        continue;
      }
    }
    if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '\'' || c == '"')) {
      quote = c;
    }
    text += c;
  }
  return text;
}

std::string as_do_block(std::string_view block) { return "do " + std::string(kOwnMark) + " " + quoted_literal(block); }

void PostgresMessage::add(std::string_view sql, const Origin& origin) {
  if (!empty()) body_ += kSeparator;
  items_.push_back({origin, false, body_.size()});
  body_ += sql;
}

void PostgresMessage::add(const Submitted& statement) {
  add(statement.text, {Origin::Part::kMigration, statement.index});
  items_.back().submitted = true;
  if (summary_.size() < kSummaryBytesMax) summary_ += as_comment(statement.text);
}

void PostgresMessage::add_reading(std::string_view sql) {
  add(sql, {Origin::Part::kCommit});
  items_.back().is_reading = true;
}

void PostgresMessage::prepend(const std::vector<std::string>& statements, const Origin& origin) {
  if (statements.empty()) return;
  PostgresMessage front;
  for (const std::string& statement : statements) front.add(statement, origin);
  front.body_ += kSeparator;
  for (Item& item : items_) item.offset += front.body_.size();
  body_.insert(0, front.body_);
  items_.insert(items_.begin(), front.items_.begin(), front.items_.end());
}

PostgresMessage::Place PostgresMessage::place_of(std::size_t position) const {
  std::size_t characters =
      summary_.size() - static_cast<std::size_t>(std::ranges::count_if(summary_, continues_character));
  std::size_t offset = 0;
  for (; offset < body_.size(); ++offset) {
    if (!continues_character(body_[offset]) && ++characters >= position) break;
  }
  const auto item = std::prev(std::ranges::upper_bound(items_, offset, {}, &Item::offset));
  const std::string_view before = std::string_view(body_).substr(item->offset, offset - item->offset);
  return {static_cast<std::size_t>(item - items_.begin()),
          static_cast<std::size_t>(std::ranges::count(before, '\n')) + 1};
}

}  // namespace syzygy::db
