#include "migration/sql/postgres/postgres_parser.h"

#include <pg_query.h>
#include <pthread.h>

#include <cstdlib>
#include <exception>
#include <new>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "base/utf8.h"

namespace syzygy::migration {
namespace {

using Parsed = std::expected<JsonTree, NotParsed>;

NotParsed too_deep() { return {NotParsed::Why::kTooDeep, "is nested too deeply to analyse", 0}; }

std::unexpected<NotParsed> unreadable_answer() {
  return std::unexpected(NotParsed{NotParsed::Why::kSyntax, "the parser's answer could not be read", 0});
}

// Parses libpg_query's JSON output.
Parsed read_answer(const char* answer) {
  auto tree = JsonTree::read(answer, kParseDepthMax);
  if (tree) return std::move(*tree);
  return tree.error() == JsonTree::Refusal::kTooDeep ? std::unexpected(too_deep()) : unreadable_answer();
}

// The statements in it.
Parsed read_script(const char* answer) {
  auto tree = SYZYGY_TRY(read_answer(answer));
  const JsonValue* statements = tree.root().find("stmts");
  if (statements == nullptr || !statements->is_array()) return unreadable_answer();
  tree.enter(*statements);
  return tree;
}

// The one statement in it.
Parsed read_tree(const char* answer) {
  auto tree = SYZYGY_TRY(read_script(answer));
  const JsonValue& statements = tree.root();
  if (statements.size() > 1) {
    return std::unexpected(NotParsed{NotParsed::Why::kSyntax, "several statements where one was expected", 0});
  }
  const JsonValue* statement = statements.empty() ? nullptr : statements.front().find("stmt");
  if (statement == nullptr) return JsonTree();
  tree.enter(*statement);
  return tree;
}

std::unexpected<NotParsed> refusal(const std::string& text, const PgQueryError& error) {
  const std::string message = sanitize_line(error.message != nullptr ? error.message : "syntax error");
  // The grammar has its own limited stack. Such nesting is valid SQL, but too deep to analyse.
  if (message.starts_with("memory exhausted") || message.starts_with("stack depth limit")) {
    return std::unexpected(too_deep());
  }
  const std::size_t offset = character_offset(text, static_cast<std::size_t>(std::max(error.cursorpos, 0)));
  return std::unexpected(NotParsed{NotParsed::Why::kSyntax, message, offset});
}

thread_local bool inside_libpg_query = false;

// The library returns neither an answer nor an error if it cannot allocate the answer.
template <class Answer>
Answer call_parser(Answer (*parser)(const char*), char* Answer::* tree, const std::string& text) {
  inside_libpg_query = true;
  const Answer answer = parser(text.c_str());
  inside_libpg_query = false;
  const bool exhausted = answer.error == nullptr ? answer.*tree == nullptr
                                                 : answer.error->message == nullptr ||
                                                       std::string_view(answer.error->message) == "out of memory";
  if (exhausted) throw std::bad_alloc();
  return answer;
}

template <Parsed (*read)(const char*)>
Parsed parse_here(const std::string& text) {
  PgQueryParseResult result = call_parser(pg_query_parse, &PgQueryParseResult::parse_tree, text);
  Parsed parsed = result.error == nullptr ? read(result.parse_tree) : refusal(text, *result.error);
  pg_query_free_parse_result(result);
  return parsed;
}

// The library reports the line only in its context, which is never translated.
std::size_t body_line_of(const PgQueryError& error) {
  constexpr std::string_view kNear = "near line ";
  const std::size_t at =
      error.context != nullptr ? std::string_view(error.context).rfind(kNear) : std::string_view::npos;
  return at == std::string_view::npos ? 0 : std::strtoul(error.context + at + kNear.size(), nullptr, 10);
}

Parsed parse_body_here(const std::string& text) {
  PgQueryPlpgsqlParseResult result =
      call_parser(pg_query_parse_plpgsql, &PgQueryPlpgsqlParseResult::plpgsql_funcs, text);
  Parsed parsed = result.error == nullptr ? read_answer(result.plpgsql_funcs) : refusal(text, *result.error);
  if (result.error != nullptr) parsed.error().body_line = body_line_of(*result.error);
  pg_query_free_plpgsql_parse_result(result);
  return parsed;
}

using Parser = Parsed (*)(const std::string& text);

struct Task {
  Parser parser;
  const std::string& text;
  Parsed parsed;
  std::exception_ptr thrown;
};

Parsed parse_with(Parser parser, std::string_view text) {
  if (text.size() > kParseBytesMax) {
    return std::unexpected(NotParsed{NotParsed::Why::kTooLarge,
                                     "has " + std::to_string(text.size()) +
                                         " bytes, too large to analyse (the limit is " +
                                         std::to_string(kParseBytesMax) + ")",
                                     0});
  }
  if (const auto nul = text.find('\0'); nul != std::string_view::npos) {
    return std::unexpected(NotParsed{NotParsed::Why::kBytes, "contains a NUL byte", nul});
  }
  if (!is_utf8(text)) {
    return std::unexpected(NotParsed{NotParsed::Why::kBytes, "is not valid UTF-8", 0});
  }

  // libpg_query writes its tree recursively, about 150 bytes of stack for every "+1" of a chain: the largest statement
  // that passed above needs 80 MB. So anything large goes to a thread with room for it, which is reserved, not used.
#ifdef __EMSCRIPTEN__
  static constexpr std::size_t kHereMax = kParseBytesMax;  // the only thread has that room (client/wasm/CMakeLists.txt)
#else
  static constexpr std::size_t kHereMax = 16 << 10;
#endif
  static constexpr std::size_t kStackBytes = 256 << 20;
  const std::string copy(text);
  if (copy.size() <= kHereMax) return parser(copy);
  Task task{parser, copy, JsonTree(), nullptr};
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_t thread{};
  const int refused = pthread_create(
      &thread, &attributes,
      [](void* given) -> void* {
        auto& mine = *static_cast<Task*>(given);
        try {
          mine.parsed = mine.parser(mine.text);
        } catch (...) {
          mine.thrown = std::current_exception();
        }
        return nullptr;
      },
      &task);
  pthread_attr_destroy(&attributes);
  if (refused != 0) {
    return std::unexpected(NotParsed{
        NotParsed::Why::kTooLarge,
        "has " + std::to_string(copy.size()) + " bytes, too large to analyse in the memory that this process may use",
        0});
  }
  pthread_join(thread, nullptr);
  if (task.thrown) std::rethrow_exception(task.thrown);
  return std::move(task.parsed);
}

}  // namespace

bool is_in_postgres_parser() { return inside_libpg_query; }

std::expected<JsonTree, NotParsed> parse_postgres(std::string_view text) {
  return parse_with(parse_here<read_tree>, text);
}

std::expected<JsonTree, NotParsed> parse_postgres_script(std::string_view text) {
  return parse_with(parse_here<read_script>, text);
}

std::expected<JsonTree, NotParsed> parse_plpgsql(std::string_view text) { return parse_with(parse_body_here, text); }

}  // namespace syzygy::migration
