#include "workload/scrub.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/name.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::workload {
namespace {

constexpr std::uint64_t kParametersMax = 65'535;    // of the wire protocol
constexpr std::uint64_t kPositionMax = 1'664;       // the entries of a select list
constexpr std::uint64_t kModifierMax = 10'485'760;  // the length of a varchar

// A lexeme, or the several lexemes of one constant or parameter.
struct Piece {
  enum class Kind : std::uint8_t { kOther, kString, kNumber, kParameter };
  migration::Lexeme token;
  Kind kind = Kind::kOther;
  bool spaced = false;  // blanks or a comment precede it

  [[nodiscard]] bool is(std::string_view word) const { return token.is(word); }
  [[nodiscard]] bool is_any(std::initializer_list<std::string_view> words) const { return token.is_any(words); }
  [[nodiscard]] bool is_symbol(char c) const {
    return token.kind == migration::LexemeKind::kSymbol && token.text.front() == c;
  }
  [[nodiscard]] bool opens() const { return token.kind == migration::LexemeKind::kOpen || is_symbol('['); }
  [[nodiscard]] bool closes() const { return token.kind == migration::LexemeKind::kClose || is_symbol(']'); }
  [[nodiscard]] bool is_name() const {
    return token.kind == migration::LexemeKind::kWord || token.kind == migration::LexemeKind::kQuotedName;
  }
};
using Pieces = std::span<const Piece>;

std::optional<std::uint64_t> integer_of(std::string_view text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

// Whether `token` is the rest of the constant or parameter that `last` begins: $ 1, . 5, 1e - 5, or 'a' 'b'.
bool extend(Piece& last, const migration::Lexeme& token) {
  const bool adjacent = last.token.end() == token.offset;
  const bool number = adjacent && token.kind == migration::LexemeKind::kNumber;
  const bool in_number = adjacent && last.kind == Piece::Kind::kNumber;
  const char end = last.token.text.back();
  if (number && last.is_symbol('$')) {
    last.kind = Piece::Kind::kParameter;
  } else if (number && (last.is_symbol('.') || in_number)) {
    last.kind = Piece::Kind::kNumber;
  } else if (last.kind == Piece::Kind::kString) {
    if (token.kind != migration::LexemeKind::kString && !token.is("UESCAPE")) return false;
  } else if (!in_number || (end != 'e' && end != 'E') || (token.text != "+" && token.text != "-")) {
    return false;
  }
  last.token.kind = last.kind == Piece::Kind::kString ? migration::LexemeKind::kString : migration::LexemeKind::kNumber;
  last.token.text = {last.token.text.data(), token.end() - last.token.offset};
  return true;
}

// Nullopt unless the text is one statement in which every literal certainly ends where the lexer says.
std::optional<std::vector<Piece>> pieces_of(std::string_view text, Strings strings) {
  if (!is_utf8(text) || text.contains('\0')) return std::nullopt;
  std::vector<Piece> pieces;
  migration::Lexer lexer(migration::Dialect::kPostgres, text);
  bool ended = false;
  while (const auto token = lexer.next_visible()) {
    const migration::LexemeKind kind = token->kind;
    if (kind == migration::LexemeKind::kSemicolon) {
      ended = true;
      continue;
    }
    if (ended || kind == migration::LexemeKind::kUnterminated || kind == migration::LexemeKind::kBackslash)
      return std::nullopt;
    const bool depends_on_setting =
        kind == migration::LexemeKind::kString && std::string_view("'Nn").contains(token->text[0]);
    if (depends_on_setting && strings == Strings::kUnknown && token->text.contains("\\'")) return std::nullopt;
    if (!pieces.empty() && extend(pieces.back(), *token)) continue;
    pieces.push_back({*token,
                      kind == migration::LexemeKind::kString   ? Piece::Kind::kString
                      : kind == migration::LexemeKind::kNumber ? Piece::Kind::kNumber
                                                               : Piece::Kind::kOther,
                      !pieces.empty() && pieces.back().token.end() != token->offset});
  }
  return pieces;
}

// For every piece that opens, the index of the one that closes it, or the size.
std::vector<std::size_t> closings_of(Pieces pieces) {
  std::vector<std::size_t> closings(pieces.size(), pieces.size());
  std::vector<std::size_t> open;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    if (pieces[i].opens()) open.push_back(i);
    if (!pieces[i].closes() || open.empty()) continue;
    closings[open.back()] = i;
    open.pop_back();
  }
  return closings;
}

Pieces after_word(Pieces pieces, std::string_view word) {
  const auto found = std::ranges::find_if(pieces, [word](const Piece& piece) { return piece.is(word); });
  return found == pieces.end() ? Pieces{} : Pieces(found + 1, pieces.end());
}

bool begins_query(Pieces pieces) {
  const auto first = std::ranges::find_if_not(pieces, &Piece::opens);
  return first != pieces.end() &&
         first->is_any({"SELECT", "INSERT", "UPDATE", "DELETE", "MERGE", "WITH", "VALUES", "TABLE", "CALL"});
}

// The query that a statement is or wraps. Empty if there is none.
Pieces query_in(Pieces pieces) {
  if (pieces.size() > 1 && pieces[0].is("EXPLAIN")) {
    pieces = pieces.subspan(1);
    if (pieces[0].opens() && !begins_query(pieces)) {
      pieces = pieces.subspan(std::min(closings_of(pieces)[0] + 1, pieces.size()));
    }
    while (!pieces.empty() && pieces[0].is_any({"ANALYZE", "ANALYSE", "VERBOSE"})) pieces = pieces.subspan(1);
  }
  if (pieces.size() > 1 && pieces[0].is("DECLARE")) {
    pieces = after_word(pieces, "FOR");
  } else if (pieces.size() > 1 && pieces[0].is("PREPARE")) {
    pieces = after_word(pieces, "AS");
  } else if (pieces.size() > 1 && pieces[0].is("COPY") && pieces[1].opens()) {
    pieces = pieces.subspan(2, closings_of(pieces)[1] - 2);
  }
  return begins_query(pieces) ? pieces : Pieces{};
}

bool may_use_tables(Pieces pieces) {
  if (pieces.empty()) return false;
  if (pieces[0].is("CREATE")) {  // CREATE [GLOBAL TEMPORARY] TABLE ... AS query
    const auto is_table = [](const Piece& piece) { return piece.is("TABLE"); };
    return std::ranges::any_of(pieces.first(std::min<std::size_t>(4, pieces.size())), is_table) &&
           begins_query(after_word(pieces, "AS"));
  }
  return !pieces[0].is_any({"ABORT",    "ALTER",    "ANALYSE",   "ANALYZE",    "BEGIN",   "CHECKPOINT", "CLOSE",
                            "CLUSTER",  "COMMENT",  "COMMIT",    "DEALLOCATE", "DISCARD", "DROP",       "END",
                            "EXECUTE",  "FETCH",    "GRANT",     "IMPORT",     "LISTEN",  "LOAD",       "LOCK",
                            "MOVE",     "NOTIFY",   "PREPARE",   "REASSIGN",   "REINDEX", "RELEASE",    "RESET",
                            "REVOKE",   "ROLLBACK", "SAVEPOINT", "SECURITY",   "SET",     "SHOW",       "START",
                            "UNLISTEN", "VACUUM"});
}

// Writes a query with parameters in place of its constants.
class QueryWriter {
 public:
  explicit QueryWriter(Pieces pieces) : pieces_(pieces), closings_(closings_of(pieces)) {}

  // Nullopt if a parameter is malformed, or if there are too many.
  std::optional<std::string> write() {
    for (const Piece& piece : pieces_) {
      if (piece.is_symbol('$')) return std::nullopt;
      if (piece.kind != Piece::Kind::kParameter) continue;
      const auto number = integer_of(piece.token.text.substr(1));
      if (!number || *number > kParametersMax) return std::nullopt;
      parameters_ = std::max(parameters_, *number);
    }
    for (at_ = 0; at_ < pieces_.size(); ++at_) {
      const Piece& piece = pieces_[at_];
      if (const std::size_t words = typed_literal(); words > 0) {
        write_typed_literal(words);
      } else if (piece.kind == Piece::Kind::kString || (piece.kind == Piece::Kind::kNumber && !is_syntax())) {
        put_constant(piece, parameter() + number_type());
      } else {
        follow(piece);
        put(piece, piece.token.text);
      }
    }
    return parameters_ <= kParametersMax ? std::optional(std::move(text_)) : std::nullopt;
  }

 private:
  // The statement, or the inside of a pair of parentheses or brackets.
  struct Frame {
    bool query = false;      // ORDER BY here sorts a result, not the input of an aggregate
    bool positions = false;  // in a list whose integers are column positions
    bool grouping = false;   // and so are those of an item in parentheses, as in GROUP BY (1, 2)
    bool sets = false;       // and ROLLUP and CUBE are syntax, not functions
    bool modifiers = false;  // after a type name
    bool cast = false;
  };

  // The piece at that distance from the current one, or one that matches nothing.
  [[nodiscard]] const Piece& near(std::ptrdiff_t distance) const {
    static const Piece kNone{{migration::LexemeKind::kSemicolon, 0, ";"}, Piece::Kind::kOther, false};
    const std::ptrdiff_t index = static_cast<std::ptrdiff_t>(at_) + distance;
    return index >= 0 && index < std::ssize(pieces_) ? pieces_[static_cast<std::size_t>(index)] : kNone;
  }

  [[nodiscard]] bool follows_cast(std::ptrdiff_t distance) const {
    return (near(distance - 1).is_symbol(':') && near(distance - 2).is_symbol(':')) ||
           (near(distance - 1).is("AS") && frames_.back().cast);
  }

  [[nodiscard]] bool follows_type() const {
    const Piece& name = near(-1);
    if (!name.is_name()) return false;
    const bool qualified = near(-2).is_symbol('.');
    if (follows_cast(qualified ? -3 : -1)) return true;
    if (name.is("SECOND")) {
      return near(-2).is("INTERVAL") || near(-2).kind != Piece::Kind::kOther ||
             (near(-2).is("TO") && near(-3).is_any({"DAY", "HOUR", "MINUTE"}));
    }
    if (name.is("VARYING")) return near(-2).is_any({"BIT", "CHAR", "CHARACTER", "NCHAR"});
    // Keywords that cannot be the name of a function.
    return !qualified &&
           name.is_any({"BIT", "CHAR", "CHARACTER", "CURRENT_TIME", "CURRENT_TIMESTAMP", "DEC", "DECIMAL", "FLOAT",
                        "INTERVAL", "LOCALTIME", "LOCALTIMESTAMP", "NCHAR", "NUMERIC", "TIME", "TIMESTAMP", "VARCHAR"});
  }

  [[nodiscard]] bool begins_item(std::ptrdiff_t distance) const {
    const Piece& before = near(distance - 1);
    if (before.is_any({"ALL", "DISTINCT"})) return near(distance - 2).is("BY");
    return before.is("BY") || before.is_symbol(',') || before.token.kind == migration::LexemeKind::kOpen;
  }

  static bool ends_item(const Piece& piece) {
    return piece.is_symbol(',') || piece.closes() || piece.token.kind == migration::LexemeKind::kSemicolon;
  }

  static bool ends_list(const Piece& piece) {
    return piece.is_any({"EXCEPT", "FETCH", "FOR", "HAVING", "INTERSECT", "LIMIT", "OFFSET", "ON", "ORDER", "RETURNING",
                         "SELECT", "UNION", "WINDOW"});
  }

  // Whether the current parenthesis holds a whole item of GROUP BY, and not a part of an expression: (a, 7) = b.
  [[nodiscard]] bool opens_grouping() const {
    const Frame& frame = frames_.back();
    if (closings_[at_] == pieces_.size()) return false;  // the text was cut
    const Piece& next = near(static_cast<std::ptrdiff_t>(closings_[at_] - at_) + 1);
    if (!frame.positions || !frame.grouping || (!ends_item(next) && !ends_list(next))) return false;
    if (near(-1).is_any({"ROLLUP", "CUBE"})) return frame.sets && begins_item(-1);
    return begins_item(0) || (near(-1).is("SETS") && near(-2).is("GROUPING"));
  }

  // Keeps track of the clause that the next pieces are in.
  void follow(const Piece& piece) {
    Frame& frame = frames_.back();
    if (piece.opens()) {
      const bool list = piece.token.kind == migration::LexemeKind::kOpen;
      const bool grouping = list && opens_grouping();
      const Frame inner{.query = false,
                        .positions = grouping || (list && near(-1).is("ON") && near(-2).is("DISTINCT")),
                        .grouping = grouping,
                        .sets = grouping && near(-1).is("SETS"),
                        .modifiers = list && follows_type(),
                        .cast = near(-1).is("CAST")};
      frames_.push_back(inner);
    } else if (piece.closes()) {
      if (frames_.size() > 1) frames_.pop_back();
    } else if (piece.is("BY") && near(-1).is_any({"ORDER", "GROUP"})) {
      frame.positions = frame.query;
      frame.grouping = near(-1).is("GROUP");
      frame.sets = frame.grouping;
    } else if (!near(-1).is_symbol('.') && (ends_list(piece) || (piece.is("VALUES") && near(1).opens()))) {
      frame.positions = false;
      frame.query = frame.query || piece.is_any({"SELECT", "VALUES", "UNION", "INTERSECT", "EXCEPT"});
    }
  }

  // Whether the current number is a part of the syntax, for which a parameter cannot stand.
  [[nodiscard]] bool is_syntax() const {
    const auto value = integer_of(near(0).token.text);
    if (!value || !begins_item(0)) return false;
    const Piece& next = near(1);
    if (frames_.back().modifiers) return ends_item(next) && *value <= kModifierMax;
    return frames_.back().positions && *value <= kPositionMax &&
           (ends_item(next) || ends_list(next) || next.is_any({"ASC", "DESC", "NULLS", "USING"}));
  }

  // The number of words of the type, if a constant such as `interval '1 day'` or `date $1` begins here; otherwise 0.
  [[nodiscard]] std::size_t typed_literal() const {
    if (!near(0).is_any({"BIGINT", "BOOL",    "BOOLEAN",   "BYTEA",       "CIDR",   "DATE",    "INET",
                         "INT",    "INTEGER", "INTERVAL",  "JSON",        "JSONB",  "NUMERIC", "REAL",
                         "TEXT",   "TIME",    "TIMESTAMP", "TIMESTAMPTZ", "TIMETZ", "UUID",    "VARCHAR"}) ||
        near(-1).is_symbol('.')) {
      return 0;
    }
    const bool zone = near(1).is_any({"WITH", "WITHOUT"}) && near(2).is("TIME") && near(3).is("ZONE");
    const Piece::Kind value = near(zone ? 4 : 1).kind;
    if (value != Piece::Kind::kString && value != Piece::Kind::kParameter) return 0;
    return zone ? 4 : 1;
  }

  // That syntax takes no parameter, but a cast does.
  void write_typed_literal(std::size_t words) {
    const Piece& first = near(0);
    std::string type;
    for (std::size_t i = 0; i < words; ++i, ++at_) type.append(i == 0 ? "::" : " ").append(near(0).token.text);
    const Piece& value = near(0);
    put_constant(first, (value.kind == Piece::Kind::kParameter ? std::string(value.token.text) : parameter()) + type);
  }

  // The same constant in the same context gets the same parameter, so that an expression in GROUP BY still equals its
  // copy in the select list.
  std::string parameter() {
    std::string key;
    for (const std::ptrdiff_t distance : {-2, -1, 0}) key.append(near(distance).token.text).push_back('\0');
    const auto [entry, added] = numbers_.try_emplace(std::move(key), parameters_ + 1);
    if (added) ++parameters_;
    return "$" + std::to_string(entry->second);
  }

  // A string has no type of its own, like a parameter. A number has.
  [[nodiscard]] std::string number_type() const {
    if (near(0).kind != Piece::Kind::kNumber || near(-1).is_any({"LIMIT", "OFFSET", "FIRST", "NEXT"})) return "";
    const auto value = integer_of(near(0).token.text);
    return !value || *value > INT64_MAX ? "::numeric" : *value > INT32_MAX ? "::bigint" : "::int";
  }

  void put(const Piece& piece, std::string_view text) {
    const bool would_join =
        after_constant_ && (piece.is_name() || piece.kind != Piece::Kind::kOther || piece.is_symbol('.'));
    if (!text_.empty() && (piece.spaced || would_join)) text_.push_back(' ');
    text_.append(text);
    after_constant_ = false;
    after_name_ = piece.is_name() || piece.kind != Piece::Kind::kOther;
  }

  void put_constant(Piece piece, const std::string& text) {
    piece.spaced = piece.spaced || after_name_;
    put(piece, text);
    after_constant_ = true;
  }

  Pieces pieces_;
  std::vector<std::size_t> closings_;
  std::size_t at_ = 0;
  std::vector<Frame> frames_{Frame{.query = true}};
  std::uint64_t parameters_ = 0;
  std::map<std::string, std::uint64_t> numbers_;
  std::string text_;
  bool after_constant_ = false;
  bool after_name_ = false;
};

}  // namespace

Scrubbed scrub(std::string_view statement, Strings strings) {
  const auto pieces = pieces_of(statement, strings);
  if (!pieces) return {};
  const Pieces query = query_in(*pieces);
  if (query.empty()) return {may_use_tables(*pieces) ? Scrubbed::Kind::kWithheld : Scrubbed::Kind::kUtility};
  auto text = QueryWriter(query).write();
  return text ? Scrubbed{Scrubbed::Kind::kQuery, std::move(*text)} : Scrubbed{};
}

std::string scrubbed_label(std::string_view statement) {
  if (Scrubbed scrubbed = scrub(statement, Strings::kUnknown); scrubbed.kind == Scrubbed::Kind::kQuery) {
    return std::move(scrubbed.text);
  }
  const migration::Lexeme first =
      migration::Lexer(migration::Dialect::kPostgres, statement).next_visible().value_or(migration::Lexeme{});
  for (const std::string_view kind : {"CALL", "COPY", "CREATE", "DECLARE", "DELETE", "DO", "EXECUTE", "FETCH", "INSERT",
                                      "MERGE", "REFRESH", "SELECT", "TRUNCATE", "UPDATE", "WITH"}) {
    if (first.is(kind)) return std::string(kind) + " (text withheld)";
  }
  return "(text withheld)";
}

}  // namespace syzygy::workload
