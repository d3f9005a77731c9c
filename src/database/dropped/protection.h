// protection.h - whether a table protects restored values as well as their original did. Pure.
//
// A restore never changes the grants or policies of an existing table, because only its owner knows why they differ.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "dropped/destination.h"

namespace syzygy::dropped {

// Errors: RESTORE_EXPOSES, with the statements that protect the table. `column` is nullptr for whole rows, and
// otherwise the one that is restored as `name`.
Result<void> require_protection(const Copy& copy, const LiveTable& table, const KeptColumn* column,
                                const std::string& name);

// Whether one of `grants` gives the role at least that privilege.
bool is_granted(const std::vector<KeptGrant>& grants, const KeptGrant& grant);

// The statements that create those of `policies` that the table lacks.
Statements missing_policies(const Copy& copy, const std::vector<KeptDefinition>& policies, const LiveTable& table);

}  // namespace syzygy::dropped
