#include "migration/effects/effects.h"

#include <algorithm>
#include <set>
#include <utility>

#include "migration/effects/parts.h"

namespace syzygy::migration {
namespace {

// Adds up the effects of actions, following calls into the routines that the schema knows.
class EffectSum {
 public:
  EffectSum(const Analysis& statement, const Schema& schema) : statement_(statement), schema_(schema) {}

  void add(const Action& action, const Environment& environment) {
    if (const auto* const body = action.is<op::Call>() ? schema_.body_of(action.object) : nullptr) {
      if (!called_.insert(key_of(action.object)).second) return;
      Environment inside = environment;
      inside.in_routine = true;
      for (const Action& inner : *body) add(inner, inside);
      return;
    }
    const Situation situation{action, statement_, schema_, environment};
    is_complete_ = add_objects(situation, effects_) && is_complete_;
    switch (environment.dialect) {
      case Dialect::kPostgres:
        add_postgres_locks(situation, effects_);
        return add_postgres_passes(situation, effects_);
      case Dialect::kSqlite:
        return add_sqlite_passes(situation, effects_);
    }
  }

  Prediction total() && {
    if (!is_complete_) return std::unexpected(UnknownEffects{std::move(effects_)});
    return std::move(effects_);
  }

 private:
  const Analysis& statement_;
  const Schema& schema_;
  Effects effects_;
  bool is_complete_ = true;
  std::set<std::string> called_;
};

}  // namespace

LockMode Effects::lock_on(const ObjectName& table) const {
  LockMode strongest = LockMode::kNone;
  for (const TableLock& lock : locks) {
    if (!lock.on_dependents && same_object(lock.table, table)) strongest = std::max(strongest, lock.mode);
  }
  return strongest;
}

bool Effects::has_pass(FullPass::Cause cause) const { return std::ranges::count(passes, cause, &FullPass::cause) > 0; }

bool Effects::rewrites() const { return std::ranges::any_of(passes, &FullPass::rewrites); }

Prediction effects(const Analysis& statement, const Schema& schema, const Environment& environment) {
  EffectSum sum(statement, schema);
  for (const Action& action : statement.actions) sum.add(action, environment);
  return std::move(sum).total();
}

Prediction effects(const Action& action, const Analysis& statement, const Schema& schema,
                   const Environment& environment) {
  EffectSum sum(statement, schema);
  sum.add(action, environment);
  return std::move(sum).total();
}

Prediction effects(const Action& action, Dialect dialect) {
  static const Schema kNothingKnown;
  return effects(action, Analysis{}, kNothingKnown, {.dialect = dialect});
}

Effects at_least(Prediction prediction) {
  return prediction ? std::move(*prediction) : std::move(prediction.error().known);
}

}  // namespace syzygy::migration
