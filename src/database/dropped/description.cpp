#include "dropped/description.h"

#include <algorithm>
#include <boost/json.hpp>

#include "db/keeping.h"
#include "db/quote.h"

namespace syzygy::dropped {
namespace {

// The fields of a JSON object. One that is missing or has another type is empty.
class DescriptionFields {
 public:
  explicit DescriptionFields(const boost::json::value* value)
      : object_(value == nullptr ? nullptr : value->if_object()) {}

  explicit operator bool() const { return object_ != nullptr; }
  [[nodiscard]] bool has(const char* key) const { return find(key) != nullptr; }
  [[nodiscard]] DescriptionFields object(const char* key) const { return DescriptionFields(find(key)); }
  [[nodiscard]] std::string text(const char* key) const { return text_of(find(key)); }
  [[nodiscard]] std::int64_t number(const char* key) const { return number_of(find(key)); }
  [[nodiscard]] bool flag(const char* key) const { return find(key) != nullptr && *find(key) == true; }

  template <class Read>
  auto list(const char* key, Read read) const {
    std::vector<decltype(read(nullptr))> items;
    if (const boost::json::value* const value = find(key); value != nullptr && value->is_array()) {
      for (const boost::json::value& item : value->get_array()) items.push_back(read(&item));
    }
    return items;
  }

  static std::string text_of(const boost::json::value* value) {
    return value != nullptr && value->is_string() ? std::string(value->get_string().subview()) : "";
  }
  // Within a range in which seconds can be multiplied.
  static std::int64_t number_of(const boost::json::value* value) {
    constexpr std::int64_t kMax = std::int64_t{1} << 50;
    return value != nullptr && value->is_int64() ? std::clamp<std::int64_t>(value->get_int64(), 0, kMax) : 0;
  }

 private:
  [[nodiscard]] const boost::json::value* find(const char* key) const {
    return object_ == nullptr ? nullptr : object_->if_contains(key);
  }

  const boost::json::object* object_;
};

KeptGrant read_grant(const boost::json::value* value) {
  const DescriptionFields grant(value);
  return {grant.text("privilege"), grant.text("role"), grant.flag("grantable")};
}

KeptDefinition read_definition(const boost::json::value* value) {
  const DescriptionFields one(value);
  return {one.text("name"), one.text("definition"), one.text("table"), one.flag("is_unique"), one.text("tree")};
}

KeptView read_view(const boost::json::value* value) {
  const DescriptionFields view(value);
  return {view.text("name"),       view.text("bare_name"), view.text("kind"),
          view.text("definition"), view.text("owner"),     view.list("grants", read_grant)};
}

KeptMove read_move(const boost::json::value* value) {
  const DescriptionFields move(value);
  return {move.text("from"), move.text("into"), move.text("value"), move.text("reverse"), move.flag("is_only_source")};
}

CompletedRestore read_completed(const boost::json::value* value) {
  const DescriptionFields completed(value);
  return {completed.text("column"), completed.text("name"), completed.flag("overwrote")};
}

Gap read_gap(const boost::json::value* value) {
  const DescriptionFields gap(value);
  return {gap.text("table"), gap.text("reason")};
}

int read_column_number(const boost::json::value* value) {
  return static_cast<int>(std::min<std::int64_t>(DescriptionFields::number_of(value), INT16_MAX));
}

std::optional<KeptSequence> read_sequence(const DescriptionFields& sequence) {
  if (!sequence) return std::nullopt;
  return KeptSequence{.oid = sequence.text("oid"),
                      .name = sequence.text("name"),
                      .storage = sequence.text("storage"),
                      .type = sequence.text("type"),
                      .options = sequence.text("options"),
                      .last_value = sequence.text("last_value"),
                      .ascends = sequence.flag("ascends"),
                      .grants = sequence.list("grants", read_grant)};
}

KeptColumn read_column(const boost::json::value* value) {
  const DescriptionFields column(value);
  return {.name = column.text("name"),
          .number = read_column_number(column ? value->get_object().if_contains("number") : nullptr),
          .type = column.text("type"),
          .create_type = column.text("create_type"),
          .collation = column.text("collation"),
          .default_value = column.text("default"),
          .generated = column.text("generated"),
          .identity = column.text("identity"),
          .comment = column.text("comment"),
          .is_lost = column.flag("is_lost"),
          .is_text = column.flag("is_text"),
          .not_null = column.flag("not_null"),
          .grants = column.list("grants", read_grant),
          .sequence = read_sequence(column.object("sequence"))};
}

void read_original(const DescriptionFields& fields, Copy& copy) {
  copy.relation = fields.text("relation");
  copy.schema = fields.text("schema");
  copy.table = fields.text("table");
  copy.owner = fields.text("owner");
  copy.comment = fields.text("comment");
  copy.parent = fields.text("parent");
  copy.partition_bound = fields.text("partition_bound");
  copy.partition_key = fields.text("partition_key");
  copy.row_security = fields.flag("row_security");
  copy.forces_row_security = fields.flag("forces_row_security");
  copy.grants = fields.list("grants", read_grant);
  copy.columns = fields.list("columns", read_column);
  if (const DescriptionFields key = fields.object("key"))
    copy.key = {key.list("columns", read_column_number), key.text("index"), key.text("constraint"),
                key.text("primary")};
  copy.policies = fields.list("policies", read_definition);
  copy.constraints = fields.list("constraints", read_definition);
  copy.indexes = fields.list("indexes", read_definition);
  copy.triggers = fields.list("triggers", DescriptionFields::text_of);
  copy.is_fully_described = fields.has("other_policies");
  copy.other_policies = fields.list("other_policies", read_definition);
  copy.dependent_policies = fields.list("dependent_policies", read_definition);
  copy.replica_identity = fields.text("replica_identity");
  copy.functions = fields.list("functions", read_definition);
  copy.views = fields.list("views", read_view);
  copy.publications = fields.list("publications", read_definition);
  copy.moves = fields.list("moves", read_move);
  copy.casts = fields.list("casts", DescriptionFields::text_of);
}

}  // namespace

const KeptColumn* Copy::column(std::string_view column_name) const {
  const auto found = std::ranges::find(columns, column_name, &KeptColumn::name);
  return found == columns.end() ? nullptr : &*found;
}

std::vector<const KeptColumn*> Copy::key_columns() const {
  std::vector<const KeptColumn*> found;
  if (!key) return found;
  for (const int number : key->columns) {
    const auto one = std::ranges::find(columns, number, &KeptColumn::number);
    if (one != columns.end()) found.push_back(&*one);
  }
  return found;
}

const KeptColumn* Copy::only_column() const {
  const auto lost = std::ranges::find_if(columns, &KeptColumn::is_lost);
  return key && lost != columns.end() ? &*lost : nullptr;
}

bool Copy::has_lost_columns() const { return std::ranges::any_of(columns, &KeptColumn::is_lost); }

std::string Copy::name_of(std::string_view column_name) const {
  return (schema == "public" ? "" : schema + ".") + table + (column_name.empty() ? "" : "." + std::string(column_name));
}

std::vector<std::string> Copy::objects() const {
  std::vector<std::string> names = changed_tables;
  for (const Gap& gap : gaps) {
    if (!gap.table.empty() && std::ranges::count(names, gap.table) == 0) names.push_back(gap.table);
  }
  if (is_change_log()) return names;
  for (const KeptColumn& one : columns) {
    if (one.is_lost) names.push_back(name_of(one.name));
  }
  if (names.empty()) names.push_back(name_of(""));
  return names;
}

std::string Copy::sql() const { return std::string(db::kDroppedSchema) + "." + migration::sql_name(name); }

std::string Copy::original_sql() const { return migration::sql_name({migration::ObjectKind::kTable, schema, table}); }

std::optional<Copy> read_description(std::string_view json, std::string_view oid) {
  boost::json::parse_options options;
  options.allow_invalid_utf8 = true;
  boost::system::error_code ignored;
  const boost::json::value value = boost::json::parse(json, ignored, {}, options);
  const DescriptionFields fields(&value);
  Copy copy;
  copy.has_original_oids = fields.text("oid") == oid;
  copy.application = fields.text("application");
  copy.migration = fields.text("migration");
  copy.by_revert = fields.text("direction") == "down";
  copy.loss = fields.text("loss");
  copy.rows = static_cast<std::uint64_t>(fields.number("rows"));
  copy.copied_at = Instant{fields.number("copied_at") * 1000};
  copy.expires_at = Instant{fields.number("expires_at") * 1000};
  copy.is_awaited = static_cast<bool>(fields.object("awaited"));
  if (fields.flag("restored")) copy.state = Copy::State::kRestored;
  if (const DescriptionFields mark = fields.object("restore")) {
    copy.state = Copy::State::kRestoring;
    copy.restore = {mark.text("column"), mark.text("name"), mark.flag("into_existing"), mark.text("storage"),
                    static_cast<std::uint64_t>(mark.number("next_page"))};
  }
  if (copy.is_change_log()) {
    copy.changed_tables = fields.list("tables", DescriptionFields::text_of);
    copy.gaps = fields.list("gaps", read_gap);
    copy.is_finished = fields.flag("finished");
    copy.missing_rows = static_cast<std::uint64_t>(fields.number("missing_rows"));
    if (copy.changed_tables.empty() && copy.gaps.empty()) return std::nullopt;  // its step has changed nothing yet
    return copy;
  }
  read_original(fields, copy);
  copy.completed = fields.list("completed", read_completed);
  const bool lacks_key =
      copy.key && (copy.key->columns.empty() || copy.key_columns().size() != copy.key->columns.size());
  if (copy.table.empty() || copy.columns.empty() || lacks_key) return std::nullopt;
  return copy;
}

std::string to_json(const RestoreMark& mark) {
  return boost::json::serialize(boost::json::object{{"column", mark.column},
                                                    {"name", mark.name},
                                                    {"into_existing", mark.into_existing},
                                                    {"storage", mark.storage},
                                                    {"next_page", mark.next_page}});
}

std::string to_json(const CompletedRestore& completed) {
  return boost::json::serialize(
      boost::json::object{{"column", completed.column}, {"name", completed.name}, {"overwrote", completed.overwrote}});
}

std::string_view to_string(Copy::State state) {
  switch (state) {
    case Copy::State::kKept:
      return "kept";
    case Copy::State::kUnused:
      return "unused";
    case Copy::State::kLost:
      return "lost";
    case Copy::State::kRestoring:
      return "restoring";
    case Copy::State::kRestored:
      break;
  }
  return "restored";
}

}  // namespace syzygy::dropped
