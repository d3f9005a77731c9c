// row_writes.h - which names a statement or routine reads, and which it writes. Pure; accepts any bytes.
//
// It reads tokens, so it serves both dialects and PL/pgSQL, and errs towards finding too much. Any name in an
// expression may be a column of any relation that the statement reads.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"
#include "migration/sql/object_name.h"
#include "migration/sql/uses/dynamic_sql.h"

namespace syzygy::migration {

struct NamesRead {
  std::set<ObjectName> relations = {};
  std::set<std::string> columns = {};
  std::set<std::string> functions = {};  // without their schemas
  std::set<ObjectName> whole = {};       // the relations of which it reads every column
  std::set<std::string> keys = {};       // the words of the strings that look like keys or paths of JSON
  bool has_trigger_row = false;          // it reads every column of NEW or OLD
  std::set<std::string> digested = {};   // those of `columns` that it passes to a function that hashes or encrypts

  void add(const NamesRead& more);
};

struct RowWrite {
  enum class Kind : std::uint8_t { kInsert, kUpsert, kUpdate, kConvert, kDelete };

  Kind kind = Kind::kInsert;
  ObjectName table = {};    // without a name: the row NEW of a trigger
  std::string column = {};  // of kUpdate and kConvert, which have a RowWrite for each column
  NamesRead value = {};
  std::set<std::string> condition = {};   // the columns by which it selects rows
  bool is_bounded = false;                // by a range or a LIMIT
  bool picks_values = false;              // its condition selects particular values, or what is missing
  bool is_touch = false;                  // SET c = c
  std::set<std::string> old_fields = {};  // of a trigger's row OLD, that may decide whether it runs; "": all of them
};

struct CodeDefinition {
  std::string body = {};  // of a PostgreSQL trigger: the call of its function
  // Only of a trigger:
  std::string function = {};
  std::string when = {};
  bool is_before = false;
  bool on_insert = false;
  bool on_update = false;
  bool on_delete = false;
};

struct RowWrites {
  std::vector<RowWrite> writes;
  NamesRead shared;                     // outside the writes, from where a variable can pass it to any of them
  std::set<std::string> old_fields;     // likewise; as in RowWrite
  bool has_drop_in_string = false;      // of a table or column, as dynamic SQL has
  std::set<BuiltString> dynamic_drops;  // the whole strings with such a drop
  std::map<ObjectName, CodeDefinition> definitions;  // of routines, views and triggers, without their schemas

  void add(const RowWrites& more);
};

// False if the code certainly has no NamesRead::digested. It is much faster than reading the code.
bool may_digest(std::string_view code);

// Includes the body of a DO block, and the strings that it executes.
RowWrites row_writes_of(Dialect dialect, std::string_view statement);
// The same for a CodeDefinition::body.
RowWrites row_writes_of_body(Dialect dialect, std::string_view body);

}  // namespace syzygy::migration
