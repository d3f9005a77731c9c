// further_questions.h - finds the questions that would follow a refusal, so that one command can answer them all. Pure.
#pragma once

#include <cstddef>
#include <functional>

#include "migration/rewrite/questions/split_verdict.h"
#include "migration/rewrite/split.h"

namespace syzygy::migration {

// Splits with these options, without writing or asking. Returns a recipe's refusal, or else the verdict.
using SplitAttempt = std::function<Result<SplitVerdict>(const SplitOptions&)>;

// Acts as if the flag that the refusal asks for had been passed. False if it asks for none, or for a choice.
bool assume_flag(const Error& refusal, SplitOptions& options);

// The line of the statement that a recipe's refusal is about; 0 if there is none.
std::size_t line_of(const Error& refusal);
// Whether both are of one kind, and about the same statements.
bool is_same_refusal(const Error& a, const Error& b);

// `first` is the refusal for `options`, and the first element of the result. No answer is offered that leads straight
// to another refusal of the same statement.
std::vector<Diagnostic> with_later_questions(const Error& first, SplitOptions options, const SplitAttempt& attempt);

}  // namespace syzygy::migration
