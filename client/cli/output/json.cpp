#include "client/cli/output/json.h"

#include <google/protobuf/stubs/common.h>
#include <google/protobuf/util/json_util.h>

#include "base/escaping.h"

namespace syzygy::cli {

std::string to_json(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = true;
#else
  options.always_print_primitive_fields = true;
#endif
  std::string text;
  const auto status = google::protobuf::util::MessageToJsonString(message, &text, options);
  return status.ok() ? text : "{}";
}

boost::json::object backfill_json(const history::BackfillRecord& backfill) {
  using Seconds = std::chrono::duration<double>;
  const bool live = backfill.has_worker();
  const auto left = backfill.time_left();
  return {{"id", sanitize_line(backfill.step.id.value)},
          {"name", sanitize_line(backfill.name)},
          {"table", sanitize_line(backfill.table)},
          {"direction", to_string(backfill.step.direction)},
          {"background", backfill.background},
          {"state", to_string(backfill.state())},
          {"unit", std::string(backfill.unit()) + "s"},
          {"done", backfill.done},
          {"total", backfill.total},
          {"percent", backfill.percent()},
          {"rate", backfill.rate},
          {"seconds_left", left ? boost::json::value(Seconds(*left).count()) : boost::json::value(nullptr)},
          {"worker", live ? sanitize_line(backfill.worker) : ""},
          {"idle_seconds", Seconds(backfill.idle).count()},
          {"throttle", live ? history::throttle_name(backfill.throttle.by) : ""},
          {"detail", live ? sanitize_line(backfill.throttle.detail) : ""},
          {"warning", live ? sanitize_line(backfill.throttle.warning) : ""},
          {"error", sanitize_line(backfill.error)},
          {"changed_by", sanitize_line(backfill.changed_by)},
          {"reason", sanitize_line(backfill.reason)}};
}

}  // namespace syzygy::cli
