// differences.h - compares a restored table or column with its copy's description, and brings back what it can.
//
// The release that is serving does not know the object, so only what cannot reject its writes is recreated. The rest
// becomes a script for the operator.
#pragma once

#include <string>
#include <vector>

#include "dropped/destination.h"

namespace syzygy::dropped {

struct Destination {
  std::string table;                   // its OID
  const KeptColumn* column = nullptr;  // nullptr: the whole table
  std::string name;                    // of that table or column
  bool is_new = false;                 // the restore has created it
};

// Recreates defaults, comments, indexes that are not unique, and the replica identity, without blocking a query. Adds
// what still differs to Restored::not_recreated and Restored::notes. It can be repeated.
Result<void> recreate_dependents(CopySession& session, const std::vector<Copy>& copies, const Copy& copy,
                                 const Destination& destination, Restored& restored);

}  // namespace syzygy::dropped
