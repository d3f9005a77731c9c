#include "workload/workload.h"

#include <array>
#include <boost/json.hpp>
#include <cerrno>
#include <fstream>
#include <optional>
#include <sstream>
#include <system_error>
#include <utility>

#include "base/name.h"
#include "base/sha256.h"
#include "base/text_decoding.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/text/statements.h"
#include "workload/scrub.h"

namespace syzygy::workload {
namespace {

constexpr std::string_view kFormatKey = "syzygy_workload";

std::unexpected<Error> invalid_workload(std::string_view name, const std::string& problem) {
  const std::string file = escape_controls(name.substr(0, 200));
  return failure(ErrorCode::kInvalidArgument, "WORKLOAD_INVALID", "the workload " + file + " " + problem,
                 {{"file", file}});
}

std::unexpected<Error> damaged_workload(std::string_view name, const std::string& problem) {
  return invalid_workload(name, "is damaged: " + problem + ". Create it again with syzygy workload export");
}

std::unexpected<Error> oversized_workload(std::string_view name) {
  return invalid_workload(name, "has more than " + std::to_string(kWorkloadStatementsMax) + " statements or " +
                                    std::to_string(kWorkloadBytesMax >> 20) + " MiB; divide it into several files");
}

// False for EXPLAIN and the like, of which scrub() returns only the query inside.
bool begins_alike(std::string_view one, std::string_view other) {
  return first_token(migration::Dialect::kPostgres, one) == first_token(migration::Dialect::kPostgres, other);
}

void add_statement(Workload& workload, WorkloadStatement statement) {
  Scrubbed scrubbed = scrub(statement.text, Strings::kStandard);
  if (scrubbed.kind == Scrubbed::Kind::kQuery) {
    if (statement.line > 0 && statement.text != scrubbed.text && begins_alike(statement.text, scrubbed.text)) {
      statement.with_constants = std::move(statement.text);
    }
    statement.text = std::move(scrubbed.text);
    workload.statements.push_back(std::move(statement));
  } else {
    ++(scrubbed.kind == Scrubbed::Kind::kUtility ? workload.utility : workload.withheld);
  }
}

// An absent field is 0 or empty. Nullopt: it has another type.
std::optional<std::uint64_t> count_field(const boost::json::object& object, std::string_view key) {
  const boost::json::value* value = object.if_contains(key);
  if (value == nullptr) return 0;
  if (value->is_uint64()) return value->get_uint64();
  if (value->is_int64() && value->get_int64() >= 0) return static_cast<std::uint64_t>(value->get_int64());
  return std::nullopt;
}

std::string string_from(const boost::json::value& value) {
  return {value.get_string().data(), value.get_string().size()};
}

std::optional<std::string> text_field(const boost::json::object& object, std::string_view key) {
  const boost::json::value* value = object.if_contains(key);
  if (value == nullptr) return std::string();
  return value->is_string() ? std::optional(string_from(*value)) : std::nullopt;
}

std::optional<WorkloadStatement> statement_from(const boost::json::value& value) {
  if (!value.is_object()) return std::nullopt;
  auto text = text_field(value.get_object(), "text");
  auto role = text_field(value.get_object(), "role");
  const auto calls = count_field(value.get_object(), "calls");
  if (!text || text->empty() || !role || role->contains('\0') || !calls) return std::nullopt;
  return WorkloadStatement{std::move(*text), std::move(*role), *calls, 0};
}

// The entries are listed apart from the statements, whose lines then stay the same from one database to the next.
std::string entries_key(const WorkloadStatement& statement) {
  constexpr std::size_t kKeyDigits = 12;
  return sha256_hex(statement.role + "\n" + statement.text).substr(0, kKeyDigits);
}

// Three hexadecimal numbers for each, because a JSON reader may round a 64-bit one.
std::string entries_text(const std::set<EntryId>& entries) {
  std::ostringstream text;
  const char* separator = "";
  for (const EntryId& entry : entries) {
    text << std::exchange(separator, " ") << std::hex << entry.role << ' ' << entry.database << ' '
         << static_cast<std::uint64_t>(entry.query);
  }
  return text.str();
}

// They only serve advice, so invalid ones are ignored.
std::set<EntryId> entries_of(const WorkloadStatement& statement, const boost::json::value* all) {
  std::set<EntryId> entries;
  if (all == nullptr || !all->is_object()) return entries;
  std::istringstream text(text_field(all->get_object(), entries_key(statement)).value_or(""));
  EntryId entry;
  for (std::uint64_t query = 0; text >> std::hex >> entry.role >> entry.database >> query;) {
    entry.query = static_cast<std::int64_t>(query);
    if (query != 0) entries.insert(entry);  // 0 would reset all queries
  }
  return entries;
}

// It becomes a part of SQL that a superuser is advised to run.
std::string extension_schema_of(const boost::json::object& file) {
  const std::string schema = text_field(file, "extension_schema").value_or("");
  const bool is_one_name = first_token(migration::Dialect::kPostgres, schema) == schema &&
                           !names_in(migration::Dialect::kPostgres, schema).empty();
  return is_one_name ? schema : "";
}

// False if the field is neither null nor a list of strings.
bool read_applied(const boost::json::value* applied, Workload& workload) {
  if (applied == nullptr || applied->is_null()) return true;
  if (!applied->is_array()) return false;
  workload.history_known = true;
  for (const boost::json::value& id : applied->get_array()) {
    if (!id.is_string()) return false;
    workload.applied.push_back(string_from(id));
  }
  return true;
}

// False if the field is not an object of strings.
bool read_search_paths(const boost::json::value* paths, Workload& workload) {
  if (paths == nullptr) return true;
  if (!paths->is_object()) return false;
  for (const auto& entry : paths->get_object()) {
    if (!entry.value().is_string() || string_from(entry.value()).contains('\0')) return false;
    workload.search_paths.emplace(std::string(entry.key()), string_from(entry.value()));
  }
  return true;
}

// Unknown fields are ignored, so that fields can be added without a new format.
Result<Workload> workload_from_json(std::string_view text, std::string_view name) {
  boost::system::error_code error;
  const boost::json::value root = boost::json::parse(text, error);
  if (error || !root.is_object()) return damaged_workload(name, "it is not valid JSON");
  const boost::json::object& file = root.get_object();
  const std::uint64_t format = count_field(file, kFormatKey).value_or(0);
  if (format == 0) return damaged_workload(name, "it lacks the field " + std::string(kFormatKey));
  if (std::cmp_greater(format, kWorkloadFormat)) {
    return invalid_workload(name, "has format " + std::to_string(format) + ", and this program reads format " +
                                      std::to_string(kWorkloadFormat) + "; upgrade syzygy");
  }
  Workload workload;
  const auto version = count_field(file, "server_version");
  const auto utility = count_field(file, "utility");
  const auto withheld = count_field(file, "withheld");
  for (const auto& count : {version, utility, withheld}) {
    if (!count || *count > INT32_MAX) {
      return damaged_workload(name, "server_version, utility and withheld must be whole numbers");
    }
  }
  workload.server_version = static_cast<int>(*version);
  workload.utility = *utility;
  workload.withheld = *withheld;
  workload.extension_schema = extension_schema_of(file);
  workload.period_seconds = count_field(file, "period_seconds").value_or(0);
  workload.evictions = count_field(file, "evictions").value_or(0);
  if (!read_search_paths(file.if_contains("search_paths"), workload)) {
    return damaged_workload(name, "search_paths does not map roles to strings");
  }
  if (!read_applied(file.if_contains("applied"), workload)) {
    return damaged_workload(name, "applied is not a list of migration IDs");
  }
  const boost::json::value* statements = file.if_contains("statements");
  if (statements == nullptr || !statements->is_array()) return damaged_workload(name, "it has no list of statements");
  if (statements->get_array().size() > kWorkloadStatementsMax) return oversized_workload(name);
  std::size_t position = 0;
  for (const boost::json::value& value : statements->get_array()) {
    ++position;
    auto statement = statement_from(value);
    if (!statement) {
      return damaged_workload(name, "statement " + std::to_string(position) + " has no valid text, role or calls");
    }
    statement->entries = entries_of(*statement, file.if_contains("entries"));
    add_statement(workload, std::move(*statement));
  }
  return workload;
}

Result<Workload> workload_from_sql(std::string_view text, std::string_view name) {
  auto statements = migration::split_statements(migration::Dialect::kPostgres, text, name);
  if (!statements) {
    // The splitter's message may quote the file, and speaks of migrations.
    const auto line = statements.error().metadata.find("line");
    const std::string where = line == statements.error().metadata.end() ? "" : " at line " + line->second;
    return invalid_workload(name, "cannot be divided into statements" + where +
                                      "; close any open string, comment or parenthesis, and remove psql commands");
  }
  if (statements->size() > kWorkloadStatementsMax) return oversized_workload(name);
  Workload workload;
  for (migration::Statement& statement : *statements) {
    add_statement(workload, {std::move(statement.text), "", 0, statement.place.line});
  }
  return workload;
}

}  // namespace

std::string reset_command(std::string_view schema, const EntryId& entry) {
  return "SELECT " + std::string(schema) + (schema.empty() ? "" : ".") + "pg_stat_statements_reset(" +
         std::to_string(entry.role) + ", " + std::to_string(entry.database) + ", " + std::to_string(entry.query) + ");";
}

std::string workload_json(const Workload& workload) {
  boost::json::value applied;
  if (workload.history_known) {
    boost::json::array& ids = applied.emplace_array();
    for (const std::string& id : workload.applied) ids.emplace_back(id);
  }
  boost::json::object search_paths;
  for (const auto& [role, path] : workload.search_paths) search_paths[role] = path;
  std::string json = "{\n  \"" + std::string(kFormatKey) + "\": " + std::to_string(kWorkloadFormat) +
                     ",\n  \"server_version\": " + std::to_string(workload.server_version) +
                     ",\n  \"applied\": " + boost::json::serialize(applied) +
                     ",\n  \"utility\": " + std::to_string(workload.utility) +
                     ",\n  \"withheld\": " + std::to_string(workload.withheld) +
                     ",\n  \"period_seconds\": " + std::to_string(workload.period_seconds) +
                     ",\n  \"evictions\": " + std::to_string(workload.evictions) +
                     ",\n  \"search_paths\": " + boost::json::serialize(search_paths) + ",\n  \"statements\": [";
  const char* separator = "\n    ";
  for (const WorkloadStatement& statement : workload.statements) {
    const boost::json::object entry{{"role", statement.role}, {"calls", statement.calls}, {"text", statement.text}};
    json.append(std::exchange(separator, ",\n    ")).append(boost::json::serialize(entry));
  }
  json += "\n  ]";
  if (workload.extension_schema.empty()) return json + "\n}\n";
  boost::json::object entries;
  for (const WorkloadStatement& statement : workload.statements) {
    entries[entries_key(statement)] = entries_text(statement.entries);
  }
  return json + ",\n  \"extension_schema\": " + boost::json::serialize(boost::json::value(workload.extension_schema)) +
         ",\n  \"entries\": " + boost::json::serialize(entries) + "\n}\n";
}

Result<Workload> parse_workload(std::string_view text, std::string_view name) {
  if (text.size() > kWorkloadBytesMax) return oversized_workload(name);
  const auto decoded = decode_text(text);
  if (!decoded) return invalid_workload(name, decoded.error());
  return only_line(*decoded).starts_with('{') ? workload_from_json(*decoded, name) : workload_from_sql(*decoded, name);
}

Result<Workload> read_workload(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text;
  std::array<char, 1 << 16> buffer{};
  while (file && text.size() <= kWorkloadBytesMax) {
    file.read(buffer.data(), buffer.size());
    text.append(buffer.data(), static_cast<std::size_t>(file.gcount()));
  }
  if (!file && !file.eof()) {
    return invalid_workload(path, "cannot be read (" + std::generic_category().message(errno) +
                                      "); check the path, or create the file with syzygy workload export");
  }
  return parse_workload(text, path);
}

}  // namespace syzygy::workload
