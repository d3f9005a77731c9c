#include "client/cli/run/release_reader.h"

#include <utility>

#include "client/cli/run/manifest.h"
#include "client/cli/run/migrations.h"

namespace syzygy::cli {
namespace {

migration::PlanRequest whole_pre_deploy_request(const Settings& settings) {
  migration::PlanRequest request = plan_request(settings);
  request.stage = PlanStage::kPreDeploy;
  request.to.reset();
  return request;
}

}  // namespace

ReleaseReader::ReleaseReader(const Context& context, std::vector<migration::Migration> directory)
    : directory_(std::move(directory)),
      request_(whole_pre_deploy_request(context.settings)),
      database_(context, directory_, request_) {}

Result<ReleaseState> ReleaseReader::read_database() {
  const auto outstanding = database_.outstanding();
  if (!database_.history()) return std::unexpected(outstanding.error());
  ReleaseState state;
  if (outstanding) {
    state.pending = outstanding->steps;
  } else {
    state.plan_error = outstanding.error();
  }
  state.manifest = manifest_of(directory_, outstanding ? outstanding->stages : StageHints{});
  state.applied = applied_list_of(database_.history_to_compare());
  return state;
}

Result<ReleaseState> ReleaseReader::compare_with(const v1::Target& target) {
  if (awaited_ == nullptr) awaited_ = awaited_of(directory_, request_);
  const auto outstanding = awaited_->outstanding(target);
  if (!outstanding) return std::unexpected(outstanding.error());
  ReleaseState state;
  state.pending = outstanding->steps;
  state.history_known = !outstanding->unknown;
  state.manifest = manifest_of(*awaited_->directory(), outstanding->stages);
  return state;
}

}  // namespace syzygy::cli
