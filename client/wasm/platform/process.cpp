// The part of base/process.h that the portable commands use, which is to run git.
#include "base/process.h"

#include <utility>

#include "client/wasm/platform/host.h"

namespace syzygy {

std::expected<CapturedOutput, std::error_code> capture_output(const std::vector<std::string>& command,
                                                              const ProcessOptions& options,
                                                              const CaptureLimits& limits) {
  const bool supported = options.null_input && options.null_errors && options.inherits_environment &&
                         options.environment.empty() && options.directory.empty() && !options.account && !limits.time &&
                         limits.bytes == CaptureLimits{}.bytes;
  if (!supported) return std::unexpected(std::make_error_code(std::errc::not_supported));

  std::vector<std::string_view> request{"run"};
  request.insert(request.end(), command.begin(), command.end());
  auto fields = wasm::call_host(request);
  if (!fields) return std::unexpected(std::error_code(fields.error(), std::generic_category()));
  return CapturedOutput{fields->at(0) == "exited" ? CapturedOutput::End::kExited : CapturedOutput::End::kSignalled,
                        static_cast<int>(wasm::number_in(fields->at(1))), std::move(fields->at(2))};
}

}  // namespace syzygy
