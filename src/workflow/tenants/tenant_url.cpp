#include "workflow/tenants/tenant_url.h"

#include <algorithm>

#include "address/postgres.h"
#include "base/join.h"
#include "base/percent.h"
#include "base/text.h"
#include "db/quote.h"

namespace syzygy::workflow {
namespace {

bool is_word_character(char c) {
  return (to_lower(c) >= 'a' && to_lower(c) <= 'z') || (c >= '0' && c <= '9') || c == '_';
}

bool is_spelling_of(std::string_view parameter, std::string_view name) {
  const auto meaning = address::meaning_of(parameter);
  if (!meaning) return parameter == name;
  return name == (meaning->what == address::Meaning::What::kSchema ? "search_path" : meaning->name);
}

struct SplitUrl {
  std::string server;  // with the scheme and the credentials
  std::string path;
  std::string query;

  [[nodiscard]] std::string text() const { return server + path + (query.empty() ? "" : "?" + query); }
};

SplitUrl split_url_without(std::string_view url, std::string_view name) {
  url = trim(url);
  std::size_t hosts = url.find("://") + 3;
  // A password may contain "?".
  if (const std::size_t end = url.find_first_of("@/", hosts); end < url.size() && url[end] == '@') hosts = end;
  const std::size_t path = std::min(url.find_first_of("/?", hosts), url.size());
  const std::size_t query = std::min(url.find('?', path), url.size());
  SplitUrl parts{std::string(url.substr(0, path)), std::string(url.substr(path, query - path)), ""};
  for (const address::Parameter& parameter : address::parameters_of(url.substr(std::min(query + 1, url.size())))) {
    if (!is_spelling_of(parameter.name, name))
      append_item(parts.query, "&", std::string(parameter.name) + "=" + percent_encode(parameter.value));
  }
  return parts;
}

}  // namespace

std::string url_with_parameter(std::string_view url, std::string_view name, std::string_view value) {
  SplitUrl parts = split_url_without(url, name);
  append_item(parts.query, "&", std::string(name) + "=" + percent_encode(value));
  return parts.text();
}

std::string url_with_search_path(std::string_view url, const std::vector<std::string>& schemas) {
  return url_with_parameter(url, "search_path", join_text(schemas, ",", db::quoted_identifier));
}

std::string url_without_search_path(std::string_view url) { return split_url_without(url, "search_path").text(); }

std::string url_with_database(std::string_view url, std::string_view database) {
  SplitUrl parts = split_url_without(url, "dbname");
  parts.path = "/" + percent_encode(database);
  return parts.text();
}

std::string shard_suffix(std::string_view database) {
  std::string suffix = to_upper(database);
  std::ranges::replace_if(suffix, [](char c) { return !is_word_character(c); }, '_');
  return suffix;
}

}  // namespace syzygy::workflow
