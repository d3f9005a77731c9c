// planted.h - the mechanism shared by the tables of planted bugs (mutants) in round/planted.h and engine/planted.h: an
// enum of a table's names, and a variable that selects one. Without SYZYGY_PLANTED_BUGS the selection is a constant, so
// the sites cost nothing.
#pragma once

#ifdef SYZYGY_PLANTED_BUGS
#define SYZYGY_PLANTED_VARIABLE inline
#else
#define SYZYGY_PLANTED_VARIABLE inline constexpr
#endif

#define SYZYGY_PLANTED_NAME(name, guard, how) name,

// For a table X(name, guard, how), defines enum class Planted and planted_now in the current namespace.
#define SYZYGY_PLANTED_CHOICE(TABLE)                        \
  enum class Planted { kNone, TABLE(SYZYGY_PLANTED_NAME) }; \
  SYZYGY_PLANTED_VARIABLE Planted planted_now = Planted::kNone;
