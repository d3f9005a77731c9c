// protection_history.h - what a migration's steps do to the protections of a PostgreSQL database, as its catalog shows.
//
// It knows no SQL, so it also sees what a block, a routine or CASCADE does. It cannot see inside a step.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "migration/schema/protections.h"

namespace syzygy::schema {

// One row for each protection and column.
extern const char* const kProtectionsQuery;
using ProtectionRows = std::vector<std::vector<std::string>>;

class ProtectionHistory {
 public:
  // Other migrations may run between two steps, so each step has a reading before it and one after it.
  void record(std::size_t step, const ProtectionRows& before, const ProtectionRows& after);
  [[nodiscard]] std::vector<migration::Gap> gaps() const;

 private:
  // The catalog identifies tables and columns by numbers, which survive a rename.
  struct Entry {
    migration::Protection protection;
    std::string table_oid;
    std::vector<std::string> column_numbers = {};
  };

  std::map<std::string, Entry> read(const ProtectionRows& rows);

  std::vector<migration::Lifetime> lifetimes_;
  std::vector<Entry> entries_;                // parallel to lifetimes_
  std::map<std::string, std::size_t> added_;  // by the catalog's id: the index of a lifetime that has not ended
  // The latest names.
  std::map<std::string, migration::ObjectName> tables_;
  std::map<std::pair<std::string, std::string>, std::string> columns_;
};

}  // namespace syzygy::schema
