// footprint_aspects.h - what the marks of a footprint refer to. Only the footprint_*.cpp files and footprint.cpp use
// it.
#pragma once

#include <string_view>

namespace syzygy::migration::marking {

// The aspect of a relation that a mark refers to: the first letter of Mark::what.
enum Aspect : char {
  kItself = 'i',  // its existence under that name
  kShape = 's',   // its set of columns; changes commute
  kColumn = 'c',  // one column
  kStrict = 'n',  // a column's nullability and default
  kPart = 'p',    // a constraint or an index, by name
  kKeys = 'k',    // what foreign keys can refer to
  kRows = 'r',
  kLaxer = 'l',  // a restriction is removed
  kTwice = 'u',  // a unique index is removed
  kTriggers = 't',
  kRights = 'g',
  kReaders = 'v',  // no view depends on it any more
  kOther = 'o',    // a type or routine
  // Only file_footprint_of() uses the following. There, kKeys without a detail and kRows mean "any of them".
  kSomeKey = 'K',       // a key is added; changes commute
  kValues = 'V',        // what an UPDATE stores in one column
  kSomeValues = 'W',    // ... in some column; changes commute
  kNullable = 'N',      // one column's NOT NULL is removed
  kSomeNullable = 'O',  // ... some column's; changes commute
  kPartOfShape = 'S',   // one column is added, dropped, renamed or given another type
};
inline constexpr std::string_view kPrimaryKey = "\nprimary";  // the detail of kKeys for REFERENCES without columns
inline constexpr std::string_view kAnyIndex = "x";            // a DROP does not name the dependent indexes and views
inline constexpr std::string_view kAnyView = "y";
inline constexpr std::string_view kFirstRights = "z";  // default privileges
inline constexpr std::string_view kFreeNames = "w";    // routine and type names that an extension may claim

}  // namespace syzygy::migration::marking
