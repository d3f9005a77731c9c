// meaning.h - what one statement of a tool means for a capture. Pure; accepts any bytes.
//
// It errs towards finding a program: a tool step loses some guarantees, whereas a frozen program loses data.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "capture/tool.h"
#include "capture/transcript.h"

namespace syzygy::capture {

// The contents of the server's pg_catalog.
struct SystemCatalog {
  std::set<std::string, std::less<>> relations = {};
  std::map<std::string, bool, std::less<>> functions = {};  // true: an overload is volatile
};

struct Meaning {
  enum class Role : std::uint8_t {
    kRead,         // or transaction control
    kBookkeeping,  // it uses only the tool's own tables, and is none of the next two
    kOwnSchema,    // it creates or alters them
    kRecord,       // it adds or removes an ID in the history table
    kSetting,
    kRows,    // it may change rows of the application
    kSchema,  // any other change
  };
  Role role = Role::kSchema;
  std::string program = {};   // why its migration is a program: "it reads table users"; empty if this does not show it
  bool count_varies = false;  // the row count that it reports depends on the data
  std::string setting = {};   // its name; empty for RESET ALL
  bool local = false;         // the setting ends with the transaction
  // Of a kRecord. An ID that is not a constant is empty.
  std::vector<std::string> adds = {};
  std::vector<std::string> removes = {};
  bool reads_table = false;  // a kRead that gives the tool rows of the application
};

Meaning meaning_of(const Sent& statement, const Tool& tool, const SystemCatalog& catalog);

}  // namespace syzygy::capture
