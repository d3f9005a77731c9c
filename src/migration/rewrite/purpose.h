// purpose.h - what a generated file does, as its name and as the sentence with which it begins. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"

namespace syzygy::migration {

struct Purpose {
  std::string name;      // "drop_users_fax"; any bytes, until file_name_for() has cleaned them
  std::string phrase;    // "drop column fax of table users"
  bool removes = false;  // it takes something away, which is what a reviewer should see first
  bool drops = false;    // an object, a column or a protection, so a title always names it

  friend bool operator==(const Purpose&, const Purpose&) = default;
};

Purpose purpose_of(const Action& action);
// For a step of a recipe. In `phrase`, {} stands for "column fax of table users".
Purpose column_purpose(std::string_view verb, std::string_view phrase, const ObjectName& table,
                       const std::string& column);

// Both take the purposes of a file's statements, in order.
// Lower-case ASCII letters, digits and single underscores, which every migration format accepts.
std::string file_name_for(const std::vector<Purpose>& purposes);
std::string sentence_for(const std::vector<Purpose>& purposes);

}  // namespace syzygy::migration
