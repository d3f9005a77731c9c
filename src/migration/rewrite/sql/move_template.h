// move_template.h - the body of the trigger function of a move, and the states of a row. move.cpp fills it in.
//
// tests/golden/move.*.steps shows the result for each shape of move. Users' tables hold the states: never change one.
#pragma once

#include <string_view>

namespace syzygy::migration::move_template {

// The helper column holds the state of each row. It is NULL if the row is not converted, because the backfill has not
// reached it or the conversion has failed.
inline constexpr std::string_view kCurrent = "'c'";  // the new columns equal their expressions
// The new side was written last, or has outlasted an input. The backfill, the verification and the repair skip the row.
inline constexpr std::string_view kWritten = "'w'";

// Within one write, the column carries what the first trigger has found to the last one.
inline constexpr std::string_view kOmitted = "'d'";  // its default; an INSERT that copies SELECT * names it
inline constexpr std::string_view kEchoed = "'e'";   // the UPDATE names it, so its columns do not show its release
inline constexpr std::string_view kReverseWanted = "'r'";  // the statement asks for the reverse
inline constexpr std::string_view kAgreeing = "'f'";       // the new columns were written, and equal their expressions
inline constexpr std::string_view kReversed = "'n'";       // the reverse has run
inline constexpr std::string_view kReversedOnce = "'k'";   // and a second run would give another result
inline constexpr std::string_view kConflicting = "'x'";    // an inserted row whose sides disagree

// The first trigger has an argument. It decides which side a statement has written, and runs the reverse, so that the
// table's own triggers find the old columns current. The last trigger copies forward, also if one of those has changed
// an old column after the reverse.
//
// {UPPER_CASE} is a state. A placeholder at the start of a line stands for any number of whole lines.
inline constexpr std::string_view kBody =
    R"({reject_conflicting}{note_echo}  -- Copy back. The last trigger does so only if a trigger of the table has written the new side.
  IF TG_NARGS > 0 OR TG_OP = 'UPDATE' AND {state} IS NOT DISTINCT FROM {old_state} AND {new_changed} THEN
    IF TG_OP = 'INSERT' THEN
      syzygy_is_new := CASE WHEN {state} IS NULL THEN NOT ({is_unconverted})
        ELSE {state} <> {OMITTED} OR NOT ({new_omitted}) END{or_lacks_required};
{apply_final_defaults}    ELSE
      IF {state} IS NULL AND {old_state} IS NOT NULL AND {is_unconverted} THEN
        {restore_new}  -- the statement saves a row that was read before the backfill
      END IF;
      syzygy_is_new := {new_changed} OR {state} IS NOT DISTINCT FROM {REVERSE_WANTED}{or_names_new};
    END IF;
{reset_signals}    IF syzygy_is_new THEN
{test_agreement}      IF syzygy_agrees THEN
        {state} := {AGREEING};
      ELSE
{compute_reverse}        IF TG_OP = 'INSERT' THEN
{find_insert_conflict}          IF NOT syzygy_is_new THEN {state} := CASE WHEN {state} = {OMITTED} AND {new_null} THEN NULL ELSE {CONFLICTING} END; END IF;
        ELSE
{reject_update_conflict}        END IF;
        IF syzygy_is_new THEN
{reject_misfits}          {assign_old}
          {state} := {REVERSED};
{note_reversed_once}        END IF;
      END IF;
    ELSE
      {state} := {old_state};
    END IF;
    IF TG_NARGS > 0 THEN RETURN NEW; END IF;
  END IF;
  -- Copy forward.
  IF {state} = {REVERSED} THEN
{recompute_reverse}    IF NOT {old_differs} THEN {state} := {WRITTEN}; RETURN NEW; END IF;
{keep_reversed_once}{outlast_shared}  ELSIF {state} = {CONFLICTING} OR {state} IN ({CURRENT}, {WRITTEN}) AND NOT {inputs_changed} THEN
    RETURN NEW;
  END IF;
{compute_forward}  {assign_new}
  {state} := {CURRENT};
)";

// Only if both releases may write an input.
inline constexpr std::string_view kNoteEcho = R"(  IF TG_ARGV[0] = 'echo' THEN
    IF {state} <> {REVERSE_WANTED} THEN {state} := {ECHOED}; END IF;
    RETURN NEW;
  END IF;
)";

// Only if the reverse edits its source.
inline constexpr std::string_view kKeepReversedOnce = R"(  ELSIF {state} = {REVERSED_ONCE} THEN
    {state} := {WRITTEN}; RETURN NEW;
)";

// Only if the inputs that stay are not followed. A trigger of the table may have changed one since the sides agreed.
inline constexpr std::string_view kOutlastShared =
    R"(  ELSIF TG_OP = 'UPDATE' AND {state} IN ({CURRENT}, {WRITTEN}, {AGREEING}) AND NOT {old_changed} THEN
    {state} := CASE WHEN {state} = {WRITTEN} OR {shared_changed} THEN {WRITTEN} ELSE {CURRENT} END;
    RETURN NEW;
)";

}  // namespace syzygy::migration::move_template
