// trigger_code.h - which triggers a table has, and the code of routines, so that the rules can tell whether a
// copy is kept current. It keeps only the text of the definitions, and reads it when it is asked. PostgreSQL; pure.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "migration/rules/installed_triggers.h"
#include "migration/sql/analysis.h"
#include "migration/sql/statements.h"

namespace syzygy::migration {

// How far the triggers of a table pass on its writes to a copy.
struct Forwarding {
  // The functions that mention the copy; empty unless they run for both INSERT and UPDATE.
  std::vector<std::string> functions;
  bool is_possible = false;  // some trigger mentions the copy, or is new and may call a function that does

  [[nodiscard]] bool carries(const std::string& column) const;
};

// A trigger of the application that runs before the one with which `split` fills columns of the same table.
struct EarlyTrigger {
  ObjectName table;
  std::string name;
  std::string function;
  std::string installer;           // the statement of `split` that has created its trigger
  std::vector<std::string> added;  // the columns that this statement adds
};

class TriggerCode {
 public:
  // A migration's triggers count for all of its statements, wherever it creates or drops them. `migration` is its
  // number in the Schema.
  void begin(std::span<const Statement> statements, std::span<const Analysis> analyses, std::size_t migration);
  void end(std::span<const Analysis> analyses);

  // `targets` are the names of the copy: its columns, or its table. A trigger is new from migration `since` on.
  [[nodiscard]] Forwarding forwarding(const ObjectName& source, std::span<const std::string> targets,
                                      std::size_t since) const;
  // For the triggers that `split` has created since that migration, even if its later steps drop them.
  [[nodiscard]] std::vector<EarlyTrigger> triggers_before_copies(std::size_t since) const;
  // The statement that last defined a function or procedure of that name; empty if there is none.
  [[nodiscard]] std::string definition_of(const std::string& routine) const;
  [[nodiscard]] const InstalledTriggers& installed() const { return installed_; }

 private:
  struct Trigger {
    std::string definition;
    bool fires_on_update = false;
    std::size_t since = 0;
  };

  struct Copy {
    ObjectName table;
    std::string installer;
    std::vector<std::string> added;
    std::size_t since = 0;
  };

  InstalledTriggers installed_;
  std::vector<Copy> copies_;
  std::map<std::string, std::string> functions_;                            // their definitions, by name
  std::unordered_map<std::string, std::map<std::string, Trigger>> tables_;  // by key_of(), then by name
};

}  // namespace syzygy::migration
