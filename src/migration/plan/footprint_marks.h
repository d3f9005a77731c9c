// footprint_marks.h - collects the marks of one footprint, as finely as its detail and each statement allow. Pure.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "migration/plan/footprint.h"
#include "migration/plan/footprint_aspects.h"

namespace syzygy::migration::marking {

bool is_routine_or_type(ObjectKind kind);

// `before` and `whole` must outlive it.
class Marks {
 public:
  // `detail` is nullopt for footprint_of(). `whole` is null for every footprint that is in the plan hash of 0.8.0.
  explicit Marks(const Schema& before, std::optional<FootprintDetail> detail = std::nullopt,
                 const Surroundings* whole = nullptr)
      : before_(before), detail_(detail), whole_(whole) {}

  Footprint footprint;

  [[nodiscard]] const Schema& before() const { return before_; }
  [[nodiscard]] const Surroundings* whole() const { return whole_; }
  [[nodiscard]] bool has_detail() const { return detail_.has_value(); }
  // Whether it tells keys and columns apart.
  [[nodiscard]] bool is_exact() const { return detail_ > FootprintDetail::kTables; }

  // One of these precedes the marks of each statement. `reads`: it is a query or code, and may use all that it names.
  void begin_statement(const Analysis& analysis, std::string_view text, bool reads);
  void begin_split_statement(const Analysis& analysis, std::string_view block);

  void need(Aspect aspect, const ObjectName& of, std::string_view detail = {});
  void change(Aspect aspect, const ObjectName& of, std::string_view detail = {});
  // `what` is a mark without an object, such as kAnyIndex.
  void need_any(std::string_view what);
  void change_any(std::string_view what);

  void need_all(const ObjectName& name);
  // Which rows exist, and the values that the current statement reads.
  void need_rows(const ObjectName& table);
  void need_columns(const ObjectName& table, const std::vector<std::string>& columns);
  // A partition's column is also its parent's.
  void need_column(const ObjectName& table, const std::string& column);
  // An expression that uses the column may contain a literal of its type.
  void need_values(const ObjectName& table, const std::string& column);
  // The columns that the current statement reads.
  void need_named(const ObjectName& table);
  // New rows depend on the table's types and keys, and on the rows that they reference.
  void need_for_rows(const ObjectName& table);
  // The columns of INCLUDE, of a column privilege, or of a new column's CHECK.
  void need_parts(const ObjectName& table, const Action& action);

  // Whether no trigger, constraint or foreign key ties the updated columns to others.
  [[nodiscard]] bool changes_only_assigned(const ObjectName& table, const op::Update& update) const;

 private:
  void mark(std::vector<Footprint::Mark>& marks, Aspect aspect, const ObjectName& of, std::string_view detail);
  void find_keyed_rows(const Analysis& analysis, std::string_view text);
  // A view, a routine or a trigger may use columns that the statement does not name. `t.f` may call the function f.
  [[nodiscard]] bool hides_no_columns(const Analysis& analysis) const;
  // An aspect of each column that the current statement uses, or `of_some` if those are not known.
  void need_read(Aspect of_one, Aspect of_some, const ObjectName& table);

  const Schema& before_;
  std::optional<FootprintDetail> detail_;
  const Surroundings* whole_;
  std::unordered_set<std::string> seen_;

  // Of the current statement.
  std::map<std::string, std::shared_ptr<const KeyedRows>, std::less<>> keyed_;  // by key_of()
  std::optional<std::vector<std::string>> named_;                               // its columns_named_by()
  bool reads_only_named_ = false;
  bool is_of_split_ = false;
};

}  // namespace syzygy::migration::marking
