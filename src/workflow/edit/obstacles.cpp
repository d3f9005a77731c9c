#include "workflow/edit/obstacles.h"

#include <algorithm>

namespace syzygy::workflow {
namespace {

bool leaves_obstacle(const migration::Action& action) {
  namespace op = migration::op;
  if (action.is<op::Set>()) return migration::sets_timeout(action);
  return migration::creates_new(action) || action.object.kind == migration::ObjectKind::kType ||
         action.is<op::AddColumn, op::AddConstraint, op::ValidateConstraint, op::SetDefault, op::DropDefault,
                   op::CommentOnColumn, op::Write, op::Begin, op::Commit>();
}

}  // namespace

bool leaves_obstacles(std::span<const migration::Analysis> statements) {
  return std::ranges::all_of(statements, [](const migration::Analysis& analysis) {
    return std::ranges::all_of(analysis.actions, leaves_obstacle);
  });
}

}  // namespace syzygy::workflow
