// action.h - one thing that a statement does, independent of the dialect: a typed operation, and what it acts on.
//
// Stage inference, lint, split and the applier work on actions; none of them sees a parse tree. A value type.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>

#include "migration/sql/object_name.h"
#include "migration/sql/operations.h"

namespace syzygy::migration {

struct Action {
  // Out of line, because the operations of so large a variant are slow to compile.
  Action();
  explicit Action(Operation what, ObjectName of = {});
  Action(const Action&);
  Action(Action&&) noexcept;
  Action& operator=(const Action&);
  Action& operator=(Action&&) noexcept;
  ~Action();
  bool operator==(const Action&) const;

  // Whether the operation is one of these kinds, or derives from one.
  template <class... Kinds>
  [[nodiscard]] bool is() const {
    return (holds<Kinds>(operation) || ...);
  }
  // The operation as that kind or base; nullptr if it is something else.
  template <class Kind>
  [[nodiscard]] const Kind* as() const {
    return find<Kind>(operation);
  }
  template <class Kind>
  [[nodiscard]] Kind* as() {
    return const_cast<Kind*>(find<Kind>(operation));
  }
  // REQUIRES: is<Kind>().
  template <class Kind>
  [[nodiscard]] const Kind& get() const {
    const Kind* found = as<Kind>();
    return found != nullptr ? *found : throw std::bad_variant_access();
  }

  // The table that it concerns: that of an index, trigger, policy or rule, otherwise the object itself.
  [[nodiscard]] const ObjectName& table() const { return on.name.empty() ? object : on; }

  Operation operation;
  ObjectName object;
  ObjectName on;     // the table of an index, trigger, policy or rule; the object of a privilege
  ObjectName other;  // a second relation, such as a referenced table or a partition
  std::string part;  // the column, constraint or enum value of the object

  bool if_exists = false;  // IF EXISTS, IF NOT EXISTS
  bool cascade = false;
  bool concurrently = false;
  bool temporary = false;
  bool only = false;         // ONLY: it leaves partitions and children alone
  bool of_rebuild = false;   // a net effect of rebuilding an SQLite table, or one of the statements that do so
  std::size_t position = 0;  // its index among the statement's subcommands or objects; see offset_of()

 private:
  template <class Kind, class... All>
  static bool holds(const std::variant<All...>& one) {
    static constexpr bool kMatches[] = {std::is_base_of_v<Kind, All>...};
    return kMatches[one.index()];
  }
  template <class Kind, class Alternative>
  static const Kind* held([[maybe_unused]] const OperationKinds& one) {
    if constexpr (std::is_base_of_v<Kind, Alternative>) return std::get_if<Alternative>(&one);
    return nullptr;
  }
  template <class Kind, class... All>
  static const Kind* find(const std::variant<All...>& one) {
    if (!holds<Kind>(one)) return nullptr;
    const Kind* found = nullptr;
    static_cast<void>(((found = held<Kind, All>(one)) || ...));
    return found;
  }
};

// CREATE without OR REPLACE, and with it.
bool creates_new(const Action& action);
bool replaces(const Action& action);
// Whether it creates an object that ends with the session.
bool is_temporary(const Action& action);
bool is_trigger_function(const Action& action);

// The kind of constraint that comes with a new constraint, index, column or trigger; kNone if there is none.
ConstraintKind constraint_kind(const Action& action);
// Those of op::Overload, op::Parts and op::Query; empty or false for other kinds.
const std::string& signature_of(const Action& action);
std::span<const Action> parts_of(const Action& action);
bool reads_rows(const Action& action);
// The columns that an UPDATE sets, or that a new constraint, index or column covers; empty for other kinds.
std::span<const std::string> columns_of(const Action& action);
// The new name after any kind of rename; empty for other kinds.
const std::string& new_name_of(const Action& action);
// The name of the object after a rename or SET SCHEMA; otherwise its own.
ObjectName name_after(const Action& action);

// Whether it is a SET or RESET of that parameter, and whether it is any SET LOCAL.
bool sets(const Action& action, std::string_view parameter);
bool is_set_local(const Action& action);
bool sets_timeout(const Action& action);

// What distinguishes the action, as part of a message: "column", "revokes privileges", "calls f, whose effects are
// unknown". Empty if no message needs it. Findings quote it: see rules/linter/fingerprint.h before rewording one.
std::string describe_detail(const Action& action);

}  // namespace syzygy::migration
