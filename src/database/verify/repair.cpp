#include "verify/repair.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <span>
#include <string_view>
#include <utility>

#include "migration/sql/text/lexer.h"

namespace syzygy::verify {
namespace {

constexpr std::size_t kParametersMax = 65'535;  // the protocol's limit
constexpr std::size_t kNearestMax = 8;          // parameters around an error whose types are guessed
constexpr std::size_t kContextMax = 16;         // tokens compared on each side of two parameters
constexpr std::size_t kRepeatsMax = 1'000;      // parameters among which repeats are searched, in quadratic time

constexpr std::uint32_t kTextOid = 25;
// text, integer, boolean, interval, timestamptz, numeric, jsonb, uuid, date, text[], integer[]
constexpr std::array<std::uint32_t, 11> kGuessedTypes{kTextOid, 23, 16, 1186, 1184, 1700, 3802, 2950, 1082, 1009, 1007};

constexpr std::string_view kIndeterminateType = "42P18";

struct Piece : migration::Lexeme {
  std::size_t parameter = 0;  // n for $n
};

std::size_t leading_number(std::string_view digits) {
  std::size_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number <= kParametersMax ? number : 0;
}

// The visible tokens, with each parameter as one.
std::vector<Piece> pieces_of(std::string_view text) {
  std::vector<Piece> pieces;
  migration::Lexer lexer(migration::Dialect::kPostgres, text);
  while (const auto token = lexer.next_visible()) {
    const bool after_dollar = !pieces.empty() && pieces.back().text == "$" && pieces.back().end() == token->offset;
    if (after_dollar && token->kind == migration::LexemeKind::kNumber) {
      pieces.back().text = text.substr(pieces.back().offset, token->text.size() + 1);
      pieces.back().parameter = leading_number(token->text);
    } else {
      pieces.push_back({*token, 0});
    }
  }
  return pieces;
}

// The server cannot infer the type of a number that the text skips.
void type_unused_parameters(Preparable& form) {
  std::vector<bool> used(form.types.size());
  for (const Piece& piece : pieces_of(form.text)) {
    if (piece.parameter == 0) continue;
    used.resize(std::max(used.size(), piece.parameter));
    used[piece.parameter - 1] = true;
  }
  form.types.resize(used.size());
  for (std::size_t i = 0; i < used.size(); ++i) {
    if (!used[i]) form.types[i] = kTextOid;
  }
}

// The index at which the type name begins that ends `before`: date, numeric(10,2), app.mood, time with time zone.
std::optional<std::size_t> type_name_start(std::span<const Piece> before) {
  const auto drop = [&](std::size_t count) { before = before.first(before.size() - count); };
  if (before.size() > 3 && before.back().is("ZONE")) drop(3);
  if (!before.empty() && before.back().kind == migration::LexemeKind::kClose) {
    while (before.size() > 1 && before.back().kind != migration::LexemeKind::kOpen) drop(1);
    drop(1);
  }
  if (before.size() > 1 && before.back().is_any({"PRECISION", "VARYING"})) drop(1);
  while (before.size() > 2 && before[before.size() - 2].text == ".") drop(2);
  if (before.empty()) return std::nullopt;
  const bool is_name =
      before.back().kind == migration::LexemeKind::kWord || before.back().kind == migration::LexemeKind::kQuotedName;
  return is_name ? std::optional(before.size() - 1) : std::nullopt;
}

// For a syntax error at a parameter, where the grammar needs a literal.
std::optional<std::string> without_typed_literal(const std::string& text, std::size_t offset) {
  const std::vector<Piece> pieces = pieces_of(text);
  const auto found = std::ranges::find(pieces, offset, &migration::Lexeme::offset);
  if (found == pieces.end() || found->parameter == 0) return std::nullopt;
  const std::span<const Piece> before(pieces.begin(), found);
  if (before.size() >= 2 && before.back().kind == migration::LexemeKind::kOpen &&
      before[before.size() - 2].is("EXTRACT")) {
    return text.substr(0, offset) + "epoch" + text.substr(found->end());
  }
  const auto start = type_name_start(before);
  if (!start) return std::nullopt;
  auto last = found;
  while (pieces[*start].is("INTERVAL") && last + 1 != pieces.end() &&
         last[1].is_any({"YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND", "TO"})) {
    ++last;
  }
  const std::size_t from = pieces[*start].offset;
  return text.substr(0, from) + "CAST(" + std::string(found->text) + " AS " +
         text.substr(from, before.back().end() - from) + ")" + text.substr(last->end());
}

// How many tokens around two parameters are alike. REQUIRES: earlier < later.
std::size_t common_context(const std::vector<Piece>& pieces, std::size_t earlier, std::size_t later) {
  const auto alike = [&](std::size_t a, std::size_t b) {
    return pieces[a].text == pieces[b].text || (pieces[a].parameter != 0 && pieces[b].parameter != 0);
  };
  std::size_t left = 0;
  std::size_t right = 0;
  while (left < std::min(earlier, kContextMax) && alike(earlier - left - 1, later - left - 1)) ++left;
  while (right < std::min(pieces.size() - later - 1, kContextMax) && alike(earlier + right + 1, later + right + 1)) {
    ++right;
  }
  return left + right;
}

// Gives each parameter after GROUP BY or ORDER BY the number of the earlier one whose expression it repeats.
std::optional<std::string> with_repeats_joined(const std::string& text) {
  const std::vector<Piece> pieces = pieces_of(text);
  std::vector<std::size_t> originals;  // indexes of the parameters that repeat nothing
  std::string joined;
  std::size_t copied = 0;
  bool may_repeat = false;
  for (std::size_t i = 0; i < pieces.size() && originals.size() < kRepeatsMax; ++i) {
    may_repeat = may_repeat || pieces[i].is("BY");
    if (pieces[i].parameter == 0) continue;
    const auto context = [&](std::size_t earlier) { return common_context(pieces, earlier, i); };
    const auto best = may_repeat ? std::ranges::max_element(originals, {}, context) : originals.end();
    if (best == originals.end() || context(*best) < 2) {
      originals.push_back(i);
      continue;
    }
    joined.append(text, copied, pieces[i].offset - copied).append(pieces[*best].text);
    copied = pieces[i].end();
  }
  joined.append(text, copied);
  return joined == text ? std::nullopt : std::optional(joined);
}

std::optional<std::string> rewritten(const std::string& text, const Refusal& refusal) {
  if (refusal.state == "42601" && refusal.offset) return without_typed_literal(text, *refusal.offset);
  if (is_about_repeats(refusal)) return with_repeats_joined(text);
  return std::nullopt;
}

// Indeterminate or inconsistent parameter, ambiguous or missing function or operator, mismatch, missing cast.
bool is_about_types(const Refusal& refusal) {
  constexpr std::array<std::string_view, 6> kStates{kIndeterminateType, "42P08", "42725", "42883", "42804", "42846"};
  return std::ranges::find(kStates, refusal.state) != kStates.end();
}

std::size_t gap(std::size_t a, std::size_t b) { return a > b ? a - b : b - a; }

// The untyped parameters that may have caused the refusal, most likely first.
std::vector<Piece> suspects(const Preparable& form, const Refusal& refusal) {
  std::vector<Piece> untyped = pieces_of(form.text);
  // An error without a position has the parameter in its message, written $n in every language.
  const std::size_t dollar = refusal.offset ? std::string::npos : refusal.message.rfind('$');
  const std::size_t named = dollar == std::string::npos ? 0 : leading_number(refusal.message.substr(dollar + 1));
  std::erase_if(untyped, [&](const Piece& piece) {
    return piece.parameter == 0 || form.types[piece.parameter - 1] != 0 || (named != 0 && piece.parameter != named);
  });
  if (!refusal.offset) return untyped;
  const auto nearest = untyped.begin() + static_cast<std::ptrdiff_t>(std::min(untyped.size(), kNearestMax));
  std::ranges::partial_sort(untyped, nearest, {},
                            [&](const Piece& piece) { return gap(piece.offset, *refusal.offset); });
  untyped.erase(nearest, untyped.end());
  return untyped;
}

class Repairer {
 public:
  Repairer(std::string text, const TryPrepare& prepare) : form_{std::move(text)}, prepare_(prepare) {}

  std::expected<Preparable, Refusal> run() {
    type_unused_parameters(form_);
    refusal_ = attempt(form_);
    while (refusal_ && attempts_ < kRepairAttemptsMax) {
      if (auto text = rewritten(form_.text, *refusal_)) {
        form_.text = std::move(*text);
        type_unused_parameters(form_);
        refusal_ = attempt(form_);
      } else if (!is_about_types(*refusal_) || !guess_a_type()) {
        break;
      }
    }
    if (refusal_) return std::unexpected(*refusal_);
    return form_;
  }

 private:
  std::optional<Refusal> attempt(const Preparable& form) {
    ++attempts_;
    return prepare_(form);
  }

  // How far the server got with a guess for the parameter at `offset`; 0 if no further than before. A wrong guess fails
  // beside the parameter, and a right one at the statement's next problem. Indeterminate types are reported last.
  [[nodiscard]] std::size_t progress(const std::optional<Refusal>& next, std::size_t offset) const {
    if (!next) return kBest;
    if (*next == *refusal_ || (next->offset && next->offset == refusal_->offset)) return 0;
    if (next->offset) return gap(*next->offset, offset) + 1;
    return next->state == kIndeterminateType ? kBest : 1;
  }

  // Sets the type of one more parameter. False if no guess helps.
  bool guess_a_type() {
    std::size_t best = 0;
    std::vector<std::uint32_t> best_types;
    std::optional<Refusal> best_refusal;
    Preparable trial = form_;
    for (const Piece& suspect : suspects(form_, *refusal_)) {
      for (const std::uint32_t type : kGuessedTypes) {
        if (best == kBest || attempts_ >= kRepairAttemptsMax) break;
        trial.types[suspect.parameter - 1] = type;
        auto next = attempt(trial);
        if (const std::size_t score = progress(next, suspect.offset); score > best) {
          best = score;
          best_types = trial.types;
          best_refusal = std::move(next);
        }
      }
      trial.types[suspect.parameter - 1] = 0;
    }
    if (best == 0) return false;
    form_.types = std::move(best_types);
    refusal_ = std::move(best_refusal);
    return true;
  }

  static constexpr std::size_t kBest = std::numeric_limits<std::size_t>::max();

  Preparable form_;
  const TryPrepare& prepare_;
  std::optional<Refusal> refusal_;  // of form_
  std::size_t attempts_ = 0;
};

}  // namespace

bool is_about_repeats(const Refusal& refusal) { return refusal.state == "42803" || refusal.state == "42P10"; }

std::expected<Preparable, Refusal> repair(std::string text, const TryPrepare& prepare) {
  return Repairer(std::move(text), prepare).run();
}

}  // namespace syzygy::verify
