// column_pieces.h - the pieces that change a column's default or its rows, and the questions about them. Pure.
#pragma once

#include <string>

#include "migration/rewrite/context.h"

namespace syzygy::migration::recipes {

// `column` is any action on the column.
Piece set_default_piece(const Context& context, Stage stage, const Action& column, const std::string& value);
// After the deployment. `value` is the default that the down migration restores.
Piece drop_default_piece(const Context& context, const Action& column, const std::string& value);

// The UPDATE, restricted to rows in which all of `columns` are NULL; unchanged if it already is. Nullopt if it is not a
// plain UPDATE.
std::optional<std::string> only_where_null(const std::string& statement, const std::vector<std::string>& columns);
// A post-deploy statement for the few rows that an earlier run has left, which needs no batches.
Piece second_pass(const Context& context, const Action& action, const std::string& sql);

Fix default_fix(std::string words, const Action& column, std::string_view value = kExpressionPlaceholder);
std::unexpected<Error> ask_for_default(const Context& context, const Action& column, std::string problem,
                                       std::string question, std::vector<Fix> other_fixes = {});
// Refuses a value of --default that the server would not accept as a column's default, or that a key rejects.
Result<void> check_given_default(const Context& context, const Action& action, const std::string& given);
std::unexpected<Error> ask_about_two_defaults(const Context& context, const Action& action);

}  // namespace syzygy::migration::recipes
