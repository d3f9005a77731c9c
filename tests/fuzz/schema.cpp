// The definitions that a database prints or stores.
#include <string>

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

}  // namespace
}  // namespace syzygy::fuzz
