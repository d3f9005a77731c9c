// lint_forms.h - the rule about drops as `lint` applies it: only the doubts that have a form (forms.h) are findings.
//
// It watches the linter's own replay, so that no file is parsed twice. It does nothing if all of those rules are off.
// Refers to the arguments of its constructor; not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <vector>

#include "migration/rules/drops/forms.h"
#include "migration/rules/drops/tracer.h"
#include "migration/rules/linter/linter.h"

namespace syzygy::migration::drop_rule {

class LintForms {
 public:
  struct Found {
    Form form;  // without its copy
    Action drop;
  };

  LintForms(const std::vector<Migration>& migrations, const LintOptions& options, const Schema& schema,
            const SqliteReplay* sqlite);

  [[nodiscard]] bool is_watching() const { return tracer_ != nullptr; }

  // As in Tracer, for migrations[index].
  void begin(std::size_t index, bool is_selected, std::span<const Statement> statements,
             std::span<const Analysis> analyses);
  void see(const Action& action, std::size_t statement, bool in_body);
  void end(std::optional<Stage> stage);

  // Judges the selected migrations since the last call as one release. By the index of the migration.
  std::map<std::size_t, std::vector<Found>> end_release();

 private:
  const std::vector<Migration>& migrations_;
  const LintOptions& options_;
  const Schema& schema_;
  Trace trace_;
  TracerState state_;
  std::unique_ptr<Tracer> tracer_;
};

}  // namespace syzygy::migration::drop_rule
