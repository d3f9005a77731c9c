#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/uses/references.h"
#include "migration/sql/uses/trigger_text.h"

namespace syzygy::migration {
namespace {

// By itself, or in a function that it calls.
bool may_reject_writes(const KnownTrigger& trigger, const Subject& subject) {
  const auto raises = [&](const std::string& name) { return can_raise(subject.triggers.body_of(name)); };
  return can_raise(trigger.code) ||
         std::ranges::any_of(references_of(Dialect::kPostgres, trigger.code).functions, raises);
}

void check_rejecting_trigger(const Action& action, const Subject& subject, Report& report) {
  const bool creates = action.is<op::CreateTrigger>();
  if (!creates && !is_trigger_function(action)) return;
  for (const KnownTrigger* trigger : subject.triggers.of_application()) {
    const bool defines_it = creates ? action.object.name == trigger->name && same_object(action.on, trigger->table)
                                    : same_object(action.object, trigger->definition.function) &&
                                          !subject.schema.is_this_migration(trigger->since);
    if (!defines_it || subject.is_new(trigger->table) || !may_reject_writes(*trigger, subject)) continue;
    const std::string which = "trigger " + trigger->name + " on " + describe(trigger->table);
    return report.add((creates ? "creates " : "replaces the function of ") + which +
                      ", which can reject old code's writes with RAISE EXCEPTION or ASSERT");
  }
}

constexpr std::string_view kLenientTrigger =
    R"sql(CREATE FUNCTION vet() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''new order''; RETURN NEW; END';
CREATE TRIGGER vet BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION vet())sql";

}  // namespace

const Rule kRejectingTrigger{
    .id = "rejecting-trigger",
    .title = "A new or replaced trigger can reject old code's writes",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does the new trigger accept every write of old code to {object}?",
               .instead = kMoveLater,
               .only_before_deployment = true,
               .needs_own_answer = true,
               .if_no = "if the trigger may reject a write of old code",
               .if_yes =
                   "if the trigger accepts all of old code's writes, create the trigger while old code still runs"},
    .when = When::kBeforeDeployment,
    .despite_stage = true,
    .triggers =
        "Before the deployment, a trigger is created on a table in use, or its function is replaced, and the function "
        "or one that it calls has RAISE EXCEPTION or ASSERT. The triggers that syzygy split writes are exempt.",
    .why = "Such a trigger is a constraint, and old code was written without it.",
    .safe = "Create the trigger, or replace its function, in a post_deploy migration.",
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
CREATE FUNCTION vet() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN IF NEW.channel IS NULL THEN RAISE EXCEPTION ''no channel''; END IF; RETURN NEW; END';
CREATE TRIGGER vet BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION vet())sql",
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"},
              {.sql = R"sql(CREATE OR REPLACE FUNCTION vet() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN ASSERT NEW.note IS NOT NULL; RETURN NEW; END')sql",
               .before = kLenientTrigger,
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"}},
    .silent = {{.sql = kLenientTrigger}, {.sql = R"sql(CREATE TABLE parcels (id bigint);
CREATE FUNCTION vet() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN ASSERT NEW.id > 0; RETURN NEW; END';
CREATE TRIGGER vet BEFORE INSERT ON parcels FOR EACH ROW EXECUTE FUNCTION vet())sql"}},
    .check = check_rejecting_trigger,
};

}  // namespace syzygy::migration
