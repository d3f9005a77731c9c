// routines.h - the code of the routines and views that migrations have defined, and what a statement reaches through
// them. Schemas are ignored, and a call stands for all overloads. Not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "migration/sql/action.h"
#include "migration/sql/uses/row_writes.h"

namespace syzygy::migration::drop_rule {

class Routines {
 public:
  // `created` is the action that has created the routine or view.
  void define(const Action& created, std::string body);
  void rename(const Action& action);
  void drop(const Action& action);

  // Adds the code of everything that `code` calls or reads, at any depth.
  [[nodiscard]] RowWrites expanded(Dialect dialect, RowWrites code);
  // Whether it is defined, and all of its code and that of its callees is understood.
  [[nodiscard]] bool is_understood(const std::string& routine) const;
  [[nodiscard]] bool is_defined(const std::string& routine) const;

 private:
  struct Code {
    std::string body;
    std::vector<std::string> calls = {};
    bool has_hidden_code = false;
    std::optional<RowWrites> read = {};  // on first use
  };

  std::map<ObjectName, std::map<std::string, Code>> defined_;  // by kind and name, then by signature
};

}  // namespace syzygy::migration::drop_rule
