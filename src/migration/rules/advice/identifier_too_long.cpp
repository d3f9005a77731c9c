#include "base/utf8.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kNameBytesMax = 63;

// The name that an action assigns. Names that it only references were assigned elsewhere.
std::string_view given_name(const Action& action) {
  if (action.is<op::Create>()) return action.object.name;
  return action.is<op::AddColumn, op::AddConstraint>() ? action.part : new_name_of(action);
}

void check_identifier_too_long(const Action& action, const Subject& subject, Report& report) {
  constexpr std::size_t kLongestCharacter = 4;
  const std::string_view name = given_name(action);  // already truncated by the parser
  if (name.size() + kLongestCharacter <= kNameBytesMax) return;
  for (const std::string& written : names_in(subject.dialect, subject.statement().text)) {
    if (written.size() <= kNameBytesMax || whole_characters(written, kNameBytesMax) != name) continue;
    report.add("the name " + written + " has " + std::to_string(written.size()) +
               " bytes, and the server truncates it to 63: " + std::string(name));
    return;
  }
}

}  // namespace

const Rule kIdentifierTooLong{
    .id = "identifier-too-long",
    .title = "A name that the server truncates",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .tables = Tables::kAny,
    .triggers = "An object is created, added or renamed with a name longer than 63 bytes.",
    .why =
        "PostgreSQL keeps the first 63 bytes and reports that only in a NOTICE. Tools that look up the full name in "
        "the catalog do not find it. Two names that differ only after byte 63 collide: the second fails, or with IF "
        "NOT EXISTS is silently skipped.",
    .safe = "ALTER TABLE orders ADD COLUMN billing_address_confirmed_at timestamptz;",
    .fires = {{.sql =
                   "ALTER TABLE orders ADD COLUMN customer_billing_address_last_confirmed_by_the_customer_herself_at "
                   "timestamptz",
               .seen = "SELECT count(*) = 1 FROM pg_attribute WHERE attname = "
                       "'customer_billing_address_last_confirmed_by_the_customer_herself'"},
              {.sql = R"sql(CREATE TABLE parcels (sender bigint, receiver bigint);
CREATE INDEX IF NOT EXISTS parcels_that_the_carrier_took_over_in_perfectly_good_order_from_sender ON parcels (sender);
CREATE INDEX IF NOT EXISTS parcels_that_the_carrier_took_over_in_perfectly_good_order_from_receiver ON parcels (receiver))sql",
               .seen = "SELECT count(*) = 1 FROM pg_indexes WHERE tablename = 'parcels'"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN "
                       "customer_billing_address_last_confirmed_by_the_customer_herself timestamptz"},
               {.sql = "COMMENT ON TABLE orders IS "
                       "'customer_billing_address_last_confirmed_by_the_customer_herself_at_the_desk'"}},
    .check = check_identifier_too_long,
    .parts = true,
};

}  // namespace syzygy::migration
