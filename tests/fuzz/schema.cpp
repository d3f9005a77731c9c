// The definitions that a database prints or stores, and the clauses that check --rows reads.
#include <string>

#include "migration/sql/editing/clause_text.h"
#include "schema/compare.h"
#include "schema/postgres_text.h"
#include "schema/sqlite_text.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

SYZYGY_FUZZ_TARGET(definition) {
  const std::string text(input);
  const std::string canonical = schema::canonical_postgres(text);
  require(text.contains(':') || canonical == text, "only casts are rewritten", input);

  schema::Description description{.major = 15};
  description.objects[{"view", "v"}].definition = canonical;
  description.objects[{"table", schema::sqlite_name(text)}] = schema::sqlite_table(text);
  description.objects[{"view", "w"}].definition = schema::sqlite_definition(text);
  require(schema::compare(description, description).empty(), "a description equals itself", input);
  require(schema::compare(description, {}).size() == 3, "a missing object is one difference", input);

  const std::string file = schema::to_text(description);
  require(schema::major_version_in(file) == 15, "the file records its version", input);
  require(!file.contains(" \n") && !file.contains("\r\n"), "no line ends with a blank", input);
}

SYZYGY_FUZZ_TARGET(row_clause) {
  const auto is_from_input = [&](const std::string& part) {
    require(part.size() <= input.size(), "a part is no longer than its clause", input);
    migration::references_in(part);
  };
  for (const std::string& element : migration::first_list_in(input)) is_from_input(element);
  const migration::IndexText index = migration::read_index_text(input);
  for (const std::string& key : index.keys) is_from_input(key);
  is_from_input(index.where);
  is_from_input(migration::read_new_column(input).default_value);
  is_from_input(migration::read_new_type(input).conversion);
}

}  // namespace
}  // namespace syzygy::fuzz
