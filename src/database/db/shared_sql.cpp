#include "db/shared_sql.h"

#include <algorithm>
#include <map>

namespace syzygy::db {
namespace {

using NamedStatements = std::map<std::string, std::string>;

NamedStatements read_statements(std::string_view file) {
  NamedStatements statements;
  std::string* current = nullptr;
  for (std::size_t from = 0; from < file.size();) {
    const std::size_t end = std::min(file.find('\n', from), file.size());
    const std::string_view line = file.substr(from, end - from);
    from = end + 1;
    if (line.starts_with("--- ")) {
      current = &statements[std::string(line.substr(4))];
    } else if (current != nullptr) {
      current->append(line.substr(0, line.find("--"))).push_back('\n');
    }
  }
  return statements;
}

const NamedStatements& all_statements() {
  static const NamedStatements kAll = read_statements(kSharedSql);
  return kAll;
}

}  // namespace

const std::string& shared_sql(const std::string& name) { return all_statements().at(name); }

std::string expanded_sql(const std::string& name) {
  std::string sql = shared_sql(name);
  for (std::size_t open = sql.find('{'); open != std::string::npos; open = sql.find('{', open + 1)) {
    const std::size_t length = sql.find('}', open) - open - 1;
    const auto part = all_statements().find(sql.substr(open + 1, length));
    if (part != all_statements().end()) sql.replace(open, length + 2, " " + part->second + " ");
  }
  return sql;
}

}  // namespace syzygy::db
