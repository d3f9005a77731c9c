// widened_keys.h - one question for the keys that gain columns together, as when a tenant column joins the primary,
// unique and foreign keys of a schema.
//
// Each drop and each addition would get a question of its own, although a foreign key can only change together with the
// key that it refers to. Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <set>
#include <string_view>

#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// The statements that drop such a key or add its wider successor. Empty unless there are several such keys.
// REQUIRES: find_successors().
std::set<std::size_t> statements_of_widened_keys(const SplitDraft& draft);

// Whether the one question replaces that of the rule.
bool is_about_stage_of_key(std::string_view rule);

// Turns the question about one of the keys into the one about all these lines. `by_line`: --stage without a line is
// taken, or would answer more.
Diagnostic question_about_widened_keys(Diagnostic first, const std::set<std::size_t>& lines, bool by_line);

}  // namespace syzygy::migration
