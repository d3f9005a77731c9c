#include "capture/sources.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <functional>
#include <map>
#include <span>
#include <utility>

#include "base/escaping.h"
#include "migration/source/formats.h"
#include "migration/source/text.h"

namespace syzygy::capture {
namespace {

constexpr std::size_t kTimestampDigitsMin = 10;
constexpr int kUsualDirectoryDepthMax = 3;  // as for src/app/db/migrations

constexpr auto kUsualDirectories = std::to_array<std::string_view>({"migrate", "migration", "migrations", "versions"});
constexpr auto kSkippedDirectories =
    std::to_array<std::string_view>({"build", "dist", "node_modules", "vendor", "venv"});

constexpr auto kConditionWords = std::to_array<std::string_view>({"if", "unless", "while", "until", "case", "assert"});
// A comparison alone is no evidence, because SQLAlchemy builds SQL from it.
constexpr auto kConditionSymbols = std::to_array<std::string_view>({" ? ", "&&", "===", "!=="});
constexpr auto kShortCircuits = std::to_array<std::string_view>({" and ", " or ", " || "});

// Not now() alone, with which SQLAlchemy and Knex name the server's function. The last three enqueue a job.
constexpr auto kOutsideInputs = std::to_array<std::string_view>(
    {"date.today",   "datetime.today", "datetime.now(", "datetime.utcnow(", "time.time(",    "time.strftime(",
     "Date.today",   "Date.current",   "Time.now",      "Time.current",     "Time.zone",     "from_now",
     "new Date()",   "Date.now",       "random.",       "Math.random",      "os.environ",    "os.getenv",
     "ENV[",         "ENV.fetch",      "process.env",   "Rails.env",        "perform_later", "perform_async",
     "deliver_later"});

bool is_in_word(std::string_view text, std::size_t at) {
  return at < text.size() && std::isalnum(static_cast<unsigned char>(text[at])) != 0;
}

// `joins` are the other characters that continue a word.
bool has_whole_word(std::string_view text, std::string_view word, std::string_view joins = "") {
  const auto continues = [&](std::size_t at) {
    return is_in_word(text, at) || (at < text.size() && joins.contains(text[at]));
  };
  for (auto at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) {
    if ((at == 0 || !continues(at - 1)) && !continues(at + word.size())) return true;
  }
  return false;
}

// TypeORM's ID is AddEmail1700000000000, and its file 1700000000000-AddEmail.ts. Empty if there is none.
std::string_view timestamp_in(std::string_view id) {
  constexpr std::string_view kDigits = "0123456789";
  const std::string_view leading = id.substr(0, id.find_first_not_of(kDigits));
  const std::string_view trailing = id.substr(id.find_last_not_of(kDigits) + 1);
  const std::string_view digits = leading.size() > trailing.size() ? leading : trailing;
  return digits.size() < kTimestampDigitsMin ? "" : digits;
}

// Rails records 012_add_votes.rb as 12.
bool begins_with_id(std::string_view name, std::string_view id) {
  while (!name.starts_with(id) && name.starts_with('0')) name.remove_prefix(1);
  return name.starts_with(id) && !is_in_word(name, id.size());
}

bool quotes_id(const SourceFile& file, const std::string& id) {
  return file.text.contains("'" + id + "'") || file.text.contains('"' + id + '"');
}

std::vector<const SourceFile*> matching_sources(const std::vector<SourceFile>& files,
                                                const std::function<bool(const SourceFile&)>& matches) {
  std::vector<const SourceFile*> found;
  for (const SourceFile& file : files) {
    if (matches(file)) found.push_back(&file);
  }
  return found;
}

std::vector<const SourceFile*> named_sources(std::string_view id, const std::vector<SourceFile>& files) {
  id.remove_prefix(id.rfind('/') + 1);  // db-migrate records /20240101-add-votes
  for (const std::string_view key : {id, timestamp_in(id)}) {
    if (key.empty()) continue;
    // The name of a merge may also have the IDs of its parents.
    auto named = matching_sources(files, [&](const SourceFile& file) { return begins_with_id(file.name, key); });
    if (named.empty())
      named = matching_sources(files, [&](const SourceFile& file) { return has_whole_word(file.name, key); });
    if (!named.empty()) return named;
  }
  return {};
}

// The ID in Alembic's `revision = 'ae10'` or `revision: str = "ae10"`. Empty if there is none.
std::string_view declared_revision(std::string_view source) {
  constexpr std::string_view kName = "revision";
  for (const migration::Line& line : migration::lines_of(source)) {
    const std::size_t equals = line.text.find('=');
    if (equals == std::string_view::npos || !line.text.starts_with(kName)) continue;
    if (migration::trimmed(line.text.substr(0, std::min(equals, line.text.find(':')))) != kName) continue;
    const std::string_view value = migration::trimmed(line.text.substr(equals + 1));
    if (value.starts_with('\'') || value.starts_with('"')) return value.substr(1, value.find(value.front(), 1) - 1);
  }
  return {};
}

// Trimmed, and without comments and Python's opening docstring.
std::vector<std::string_view> code_lines(std::string_view source) {
  constexpr std::string_view kDocstring = R"(""")";
  const std::size_t end = source.starts_with(kDocstring) ? source.find(kDocstring, kDocstring.size()) : 0;
  if (end != 0 && end != std::string_view::npos) source.remove_prefix(end + kDocstring.size());
  std::vector<std::string_view> lines;
  for (const migration::Line& line : migration::lines_of(source)) {
    const std::string_view text = migration::trimmed(line.text);
    const bool is_comment =
        (text.starts_with('#') && !text.starts_with("#{")) || text.starts_with("//") || text.starts_with("* ");
    if (!is_comment) lines.push_back(text);
  }
  return lines;
}

// A string stays if it continues on another line, or if it may interpolate code.
std::string without_plain_strings(std::string_view line) {
  std::string code;
  for (std::size_t at = 0; at < line.size(); ++at) {
    code += line[at];
    if (line[at] != '\'' && line[at] != '"' && line[at] != '`') continue;
    std::size_t end = at + 1;
    while (end < line.size() && line[end] != line[at]) end += line[end] == '\\' ? 2 : 1;
    if (end >= line.size()) continue;
    const std::string_view string = line.substr(at + 1, end - at);
    if (string.contains('{')) code += string;
    at = end;
  }
  return code;
}

// Alembic's template for several databases has downgrade_NAME() for each.
bool is_down_function(std::string_view name) {
  return name == "down" || name == "downgrade" || name.starts_with("downgrade_");
}

// The function that the line defines in Python, Ruby or JavaScript, as in `def self.down`, `async down(` and
// `exports.down =`. Empty if it defines none.
std::string_view defined_function(std::string_view line) {
  if (line.contains(".down do") || line.contains(".down {")) return "down";  // a block of Rails' `reversible`
  constexpr auto kDefiners = std::to_array<std::string_view>({"def ", "function ", "async ", "const "});
  constexpr auto kPrefixes = std::to_array<std::string_view>({"export ", "public ", "module.", "exports.", "self."});
  bool defines = line.starts_with("exports.") || line.starts_with("module.exports.");
  for (std::size_t size = 0; size != line.size();) {
    size = line.size();
    for (const std::string_view word : kDefiners) defines = line.starts_with(word) || defines;
    for (const auto& words :
         {std::span<const std::string_view>(kDefiners), std::span<const std::string_view>(kPrefixes)}) {
      for (const std::string_view word : words) line.remove_prefix(line.starts_with(word) ? word.size() : 0);
    }
  }
  std::size_t end = 0;
  while (is_in_word(line, end) || (end < line.size() && line[end] == '_')) ++end;
  const std::string_view name = line.substr(0, end);
  // A method needs no keyword, but `if (...) {` and `await change(db, {` look the same.
  return defines || (is_down_function(name) && line.ends_with('{')) ? name : "";
}

// A function ends before the next line that is not indented further. A string or a signature that continues on such a
// line ends it too early, which only leaves more evidence.
struct FunctionText {
  std::string_view name;
  std::size_t begin = 0;  // in bytes
  std::size_t end = 0;
};

// The outermost ones, in order.
std::vector<FunctionText> functions_in(std::string_view source,
                                       const std::function<bool(std::string_view)>& is_wanted) {
  std::vector<FunctionText> functions;
  std::optional<std::size_t> open_indent;
  for (std::size_t begin = 0, end = 0; begin < source.size(); begin = end) {
    end = std::min(source.find('\n', begin), source.size() - 1) + 1;
    const std::string_view line = source.substr(begin, end - begin);
    const std::size_t indent = line.find_first_not_of(" \t\r\n");  // npos for an empty line
    const std::string_view code = migration::trimmed(line.substr(0, line.find('\n')));
    // Ruby aligns these clauses of a method with its `def`.
    const bool is_clause = code == "ensure" || code == "rescue" || code.starts_with("rescue ");
    if (open_indent && (indent > *open_indent || (indent == *open_indent && is_clause))) {
      functions.back().end = end;
      continue;
    }
    const std::string_view name = defined_function(code);
    const bool opens = !name.empty() && is_wanted(name) && !has_whole_word(code, "up", "_");
    open_indent = opens ? std::optional(indent) : std::nullopt;
    if (opens) functions.push_back({name, begin, end});
  }
  return functions;
}

// `module.exports = { up, down }` and Ruby's `:down` name the function without calling it.
bool may_call(std::string_view source, std::string_view function) {
  return std::ranges::any_of(code_lines(source), [&](std::string_view line) {
    const bool only_exports = is_down_function(function) && line.contains("export") && !line.contains('(');
    return !only_exports && defined_function(line) != function &&
           has_whole_word(without_plain_strings(line), function, "_:");
  });
}

}  // namespace

std::vector<SourceFile> read_source_files(const Tool& tool) {
  namespace fs = std::filesystem;
  std::map<fs::path, std::string> texts;
  std::size_t entries = 0;
  std::size_t bytes = 0;
  const fs::path top = tool.root / tool.sources;
  const auto is_usual = [](const fs::path& name) { return std::ranges::count(kUsualDirectories, name.string()) > 0; };
  std::error_code error;
  for (fs::recursive_directory_iterator at(top, fs::directory_options::skip_permission_denied, error), end;
       !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename().string();
    const bool is_wanted = !tool.sources.empty() || std::ranges::any_of(at->path().lexically_relative(top), is_usual);
    const bool is_skipped = name.starts_with('.') || std::ranges::count(kSkippedDirectories, name) > 0;
    if (is_skipped || (!is_wanted && at.depth() >= kUsualDirectoryDepthMax)) at.disable_recursion_pending();
    if (is_skipped || !is_wanted) continue;
    if (++entries > kSourceEntriesMax || bytes > kSourceBytesMax) return {};
    auto text = migration::read_bytes(at->path());
    if (!text || text->contains('\0') || text->contains("-- syzygy:record")) continue;
    bytes += text->size();
    texts.emplace(at->path(), std::move(*text));
  }
  std::vector<SourceFile> files;
  files.reserve(texts.size());
  for (auto& [path, text] : texts) {
    const fs::path from_root = (tool.sources / path.lexically_relative(top)).lexically_normal();
    files.push_back({path.filename().string(), std::move(text), sanitize_line(from_root.string())});
  }
  return files;
}

std::optional<SourceFile> source_of(const std::string& id, const std::vector<SourceFile>& files) {
  std::vector<const SourceFile*> found = named_sources(id, files);
  SourceFile joined{found.empty() ? "" : found.front()->name, ""};
  if (found.empty()) {
    found = matching_sources(files, [&](const SourceFile& file) { return quotes_id(file, id); });
  }
  for (const SourceFile* file : found) joined.text += file->text + "\n";
  return found.empty() ? std::nullopt : std::optional(std::move(joined));
}

std::vector<const SourceFile*> own_sources(const std::string& id, const std::vector<SourceFile>& files) {
  std::vector<const SourceFile*> named = named_sources(id, files);
  std::erase_if(named, [&](const SourceFile* file) {
    const std::string_view revision = declared_revision(file->text);
    return !revision.empty() && revision != id;
  });
  if (!named.empty()) return named;
  return matching_sources(
      files, [&](const SourceFile& file) { return file.text.contains(id) && declared_revision(file.text) == id; });
}

bool is_numbered_migration(const SourceFile& file) {
  constexpr auto kExtensions = std::to_array<std::string_view>({".rb", ".js", ".cjs", ".mjs", ".ts"});
  const std::size_t digits = file.name.find_first_not_of("0123456789");
  const auto has_extension = [&](std::string_view extension) { return file.name.ends_with(extension); };
  return std::ranges::any_of(kExtensions, has_extension) && digits > 0 && !is_in_word(file.name, digits);
}

bool looks_like_migration(const SourceFile& file) {
  return is_numbered_migration(file) || (file.name.ends_with(".py") && !declared_revision(file.text).empty());
}

bool has_later_revision(const SourceFile& file, const std::vector<SourceFile>& files) {
  const std::string id(declared_revision(file.text));
  return !id.empty() && std::ranges::any_of(files, [&](const SourceFile& other) {
    return other.path != file.path && quotes_id(other, id);
  });
}

bool has_identifier(std::string_view code, std::string_view name) { return has_whole_word(code, name, "_"); }

std::set<std::string> identifiers_in(std::string_view source) {
  constexpr unsigned char kFirstNonAscii = 0x80;
  const auto is_in_name = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c >= kFirstNonAscii; };
  std::set<std::string> names;
  for (std::string_view line : code_lines(source)) {
    while (!line.empty()) {
      const std::string_view name(line.begin(), std::ranges::find_if_not(line, is_in_name));
      if (!name.empty()) names.emplace(name);
      line.remove_prefix(std::max<std::size_t>(name.size(), 1));
    }
  }
  return names;
}

std::vector<std::string> ruby_statements(std::string_view source) {
  std::vector<std::string> statements;
  std::ptrdiff_t depth = 0;
  bool continues = false;
  for (std::string_view line : code_lines(source)) {
    if (without_plain_strings(line).contains(" # ")) line = migration::trimmed(line.substr(0, line.rfind(" # ")));
    if (continues) {
      statements.back().append(" ").append(line);
    } else {
      statements.emplace_back(line);
    }
    for (const char c : without_plain_strings(line)) {
      if (c == '(' || c == '[') ++depth;
      if ((c == ')' || c == ']') && depth > 0) --depth;
    }
    continues = depth > 0 || line.ends_with(',') || line.ends_with('=') || line.ends_with('\\');
  }
  return statements;
}

std::string without_down_code(std::string_view source) {
  std::string code(source);
  std::set<std::string> used_by_down;
  const auto may_serve_down = [&](std::string_view name) {
    const bool is_entry_point = name == "up" || name == "change" || name.starts_with("upgrade");
    return is_down_function(name) || (!is_entry_point && used_by_down.contains(std::string(name)));
  };
  for (std::size_t size = 0; size != code.size();) {
    size = code.size();
    for (const FunctionText& function : functions_in(code, may_serve_down)) {
      std::string rest = code.substr(0, function.begin) + code.substr(function.end);
      if (may_call(rest, function.name)) continue;
      used_by_down.merge(identifiers_in(std::string_view(code).substr(function.begin, function.end - function.begin)));
      code = std::move(rest);
      break;
    }
  }
  return code;
}

bool has_condition(std::string_view source) {
  return std::ranges::any_of(code_lines(source), [](std::string_view line) {
    const std::string code = without_plain_strings(line);
    const auto has_word = [&](std::string_view word) { return has_whole_word(code, word, "_"); };
    const auto has_symbol = [&](std::string_view symbol) { return (" " + code + " ").contains(symbol); };
    return std::ranges::any_of(kConditionWords, has_word) || std::ranges::any_of(kConditionSymbols, has_symbol) ||
           ((has_symbol("==") || has_symbol("!=")) && std::ranges::any_of(kShortCircuits, has_symbol));
  });
}

bool asks_sqlalchemy_for_row_count(std::string_view source) {
  return source.contains("rowcount") || source.contains(".query(") || source.contains(".query.");
}

bool has_error_handler(std::string_view source) {
  return std::ranges::any_of(code_lines(source), [](std::string_view line) {
    const std::string code = without_plain_strings(line);
    return code == "try:" || code.contains("suppress(") || has_whole_word(code, "rescue", "_") ||
           has_whole_word(code, "catch", "_");
  });
}

std::string_view outside_input_of(std::string_view source) {
  for (const std::string_view line : code_lines(source)) {
    const std::string code = without_plain_strings(line);
    const auto* input = std::ranges::find_if(kOutsideInputs, [&](std::string_view one) { return code.contains(one); });
    if (input != kOutsideInputs.end())
      return input->ends_with(')') ? *input : input->substr(0, input->find_last_not_of("([.") + 1);
  }
  return {};
}

std::string squeezed_code(std::string_view source) {
  std::string code;
  for (const std::string_view line : code_lines(source)) code += line;
  std::erase_if(code, [](unsigned char c) { return std::isspace(c) != 0; });
  return code;
}

}  // namespace syzygy::capture
