// actions.h - the actions of one statement: a list that is never empty, so front() and back() are always valid.
#pragma once

#include <utility>
#include <vector>

#include "migration/sql/action.h"

namespace syzygy::migration {

// A vector without the members that remove elements.
class Actions : std::vector<Action> {
 public:
  // One op::Unknown: nothing is assumed of a statement that was not read.
  Actions() : Actions(Action(op::Unknown{})) {}
  explicit Actions(Action only) { push_back(std::move(only)); }
  // The actions that were `found`, or `otherwise` if there are none.
  Actions(std::vector<Action> found, Action otherwise) : vector(std::move(found)) {
    if (vector::empty()) push_back(std::move(otherwise));
  }

  using vector::const_iterator;
  using vector::value_type;

  using vector::at;
  using vector::back;
  using vector::begin;
  using vector::data;
  using vector::emplace_back;
  using vector::end;
  using vector::front;
  using vector::push_back;
  using vector::size;
  using vector::operator[];

  friend bool operator==(const Actions& a, const Actions& b) {
    return static_cast<const vector&>(a) == static_cast<const vector&>(b);
  }
};

}  // namespace syzygy::migration
