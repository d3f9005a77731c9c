// steps_folding.h - moves the guards of a steps file behind its statements, and prints each of them once. Pure.
//
// This decides only how the file reads. Every section stands for the same text before and after, so a mistake about
// what is a guard cannot change what runs.
#pragma once

#include "migration/source/steps_grammar.h"

namespace syzygy::migration::steps_grammar {

// What moves is the PL/pgSQL around the statements of split's guarded blocks, and the bodies of its trigger functions.
// The author's own SQL stays. REQUIRES: the document is not folded yet.
Document folded(Document document);

}  // namespace syzygy::migration::steps_grammar
