#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_changed_increment(const Action& action, const Subject& subject, Report& report) {
  const auto* const options = action.as<op::SequenceOptions>();
  if (options == nullptr || options->increment.empty() || action.is<op::Create>()) return;
  const Schema& schema = subject.schema;
  if (action.is<op::AlterRelation>()) {
    if (subject.is_new(action.object) || schema.use_of_column(action.object, action.part) == Use::kNew) return;
    return report.add("changes the increment of " + part_of(action) + " to " + options->increment);
  }
  const std::string old = schema.increment_of(action.other);
  if (subject.is_new(action.other) || old == options->increment) return;
  report.add("changes the increment of " + describe(action.other) + (old.empty() ? "" : " from " + old) + " to " +
             options->increment);
}

constexpr std::string_view kPooledSequence = "CREATE SEQUENCE order_keys INCREMENT 50";

}  // namespace

const Rule kChangedIncrement{
    .id = "changed-increment",
    .title = "A sequence gets another increment",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does old or new code rely on the increment? Hibernate does: a release whose allocationSize "
                           "differs from the increment can generate duplicate keys, and fails to start.",
               .instead = "leave this sequence unchanged, and give new code a new sequence that starts far above every "
                          "key that old code will generate",
               .setting = AnsweringSetting::kSeverity,
               .only_check_stops = true,
               .changes_model = true,
               .if_no = "if code relies on the increment",
               .if_yes = "if both releases call nextval for every key and work with either increment, change the "
                         "increment while they run"},
    .about_meaning = true,
    .tables = Tables::kAny,
    .despite_stage = true,
    .triggers = "ALTER SEQUENCE ... INCREMENT, or SET INCREMENT on an identity column, for a sequence in use.",
    .why =
        "Hibernate and other libraries take a block of keys for each nextval, and assume that the block is as large as "
        "the increment. Both releases use the same sequence, so in either stage the blocks of one release can overlap.",
    .safe = R"sql(-- map new code to this sequence, and drop the old one in a post_deploy migration
CREATE SEQUENCE order_keys_2 INCREMENT 1 START 1000000000;)sql",
    .fires = {{.sql = "ALTER SEQUENCE order_keys INCREMENT BY 1",
               .before = kPooledSequence,
               .breaks = "DO $$ BEGIN ASSERT abs(nextval('order_keys') - nextval('order_keys')) = 50; END $$"}},
    .silent = {{.sql = "ALTER SEQUENCE order_keys INCREMENT BY 50 CACHE 2", .before = kPooledSequence},
               {.sql = "ALTER SEQUENCE order_keys CACHE 2", .before = kPooledSequence},
               {.sql = "CREATE SEQUENCE order_keys; ALTER SEQUENCE order_keys INCREMENT BY 50"}},
    .check = check_changed_increment,
};

}  // namespace syzygy::migration
