// forms.h - the common forms of a doubt, which have rule IDs of their own for `lint`, baselines and ignore comments.
//
// A form names and words a doubt, and never raises one. Refers to its Trace; not thread-safe.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "migration/rules/drops/doubts.h"
#include "migration/rules/drops/successors.h"
#include "migration/rules/rule.h"

namespace syzygy::migration::drop_rule {

struct Form {
  const Rule* rule = nullptr;
  Site site;                     // of the copy, or else of the drop
  std::string message;           // part of a fingerprint; see fingerprint.h
  std::string consequence = {};  // the rest of the sentence
  const Copy* copy = nullptr;    // one of the doubt's
  // Only of replaced-column:
  std::string way_to_keep = {};
  bool is_certain = false;
};

class Forms {
 public:
  struct Setting {
    Dialect dialect = Dialect::kPostgres;
    const Schema& schema;  // after the release
    const Schema* catalogue = nullptr;
    bool one_phase = false;  // as in LintOptions
  };

  Forms(const Trace& trace, Setting setting);

  std::vector<Form> of(const Removal& drop, const Doubt& doubt, Orm orm) const;
  [[nodiscard]] const Successors& successors() const { return successors_; }

 private:
  struct Addition {
    HolderId id = 0;
    std::string type;         // without its length or precision
    bool is_derived = false;  // generated, or filled from a dropped column
    bool takes_name = false;  // of a dropped column
  };

  [[nodiscard]] const Holder& holder(HolderId id) const { return trace_.holders[id]; }
  [[nodiscard]] std::size_t migration_of(const Site& site) const { return trace_.runs[site.run].first_step; }
  [[nodiscard]] std::string folded(const std::string& name) const;
  [[nodiscard]] std::string type_key(const std::string& type) const;
  [[nodiscard]] std::span<const Addition> additions_to(HolderId table, const Site& site) const;
  [[nodiscard]] std::optional<Form> of_statement(const Removal& drop, const Copy& copy) const;
  [[nodiscard]] std::optional<Form> of_trigger(const Removal& drop, const Copy& copy) const;
  [[nodiscard]] std::optional<Form> of_replacement(const Removal& drop, const Doubt& doubt, Orm orm) const;

  const Trace& trace_;
  Setting setting_;
  Successors successors_{setting_.dialect, trace_, setting_.schema, setting_.catalogue};
  std::map<std::pair<HolderId, std::size_t>, std::vector<Addition>> additions_;  // columns, by table and migration
  std::set<HolderId> joined_;  // what the release fills from another table
};

// Whether the rule is one of the forms.
bool is_form(const Rule& rule);

}  // namespace syzygy::migration::drop_rule
