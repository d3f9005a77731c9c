// row_check.h - asks a PostgreSQL database whether its rows satisfy the constraints of pending migrations.
//
// It only reads, with one short transaction and a time limit for each query. No result contains a value of a row. Runs
// on the calling thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "db/options.h"
#include "migration/plan/plan.h"
#include "rows/outcome.h"

namespace syzygy::rows {

// `pending` is what the authors wrote, and `steps` what will run instead; empty if that is the same.
//
// In the order of the statements. `options.schemas.first` must be the schema in which the migrations create tables.
// Errors: those of connecting and of db::to_error().
Result<std::vector<RowCheck>> check_rows(std::span<const migration::PlannedStep> pending,
                                         std::span<const migration::PlannedStep> steps, const std::string& url,
                                         db::TargetOptions options, Duration time_limit);

}  // namespace syzygy::rows
