// progress.h - reporting what the applier is doing.
#pragma once

#include <string>
#include <string_view>

#include "applier/target.h"
#include "base/duration.h"

namespace syzygy::applier {

inline constexpr Duration kReportIntervalMax{60'000};  // some CI systems end a job that is silent for longer

void report(const OnProgress& progress, const Progress& event);
// For progress that has only a kind and a message.
void report(const OnProgress& progress, Progress::Kind kind, std::string text, CodedMessage coded = {});

std::string statement_excerpt(std::string_view statement);  // shortened for a message

}  // namespace syzygy::applier
