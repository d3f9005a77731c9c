#include "dropped/kept_rows.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "base/join.h"
#include "db/quote.h"

namespace syzygy::dropped {
namespace {

constexpr std::string_view kFindingParents = "find the rows whose parent is gone";

// Of several equal rows, the first ones count as present, because batches insert them in that order.
constexpr std::string_view kEqualRowsQuery = R"sql(select /* syzygy */ kept.ctid from (
    select ctid, image, row_number() over (partition by image order by ctid)
    from (select kept.ctid, md5(row({values})::text) from {copy} kept) images (ctid, image)) kept (ctid, image, number)
  join (select md5(row({names})::text), count(*) from {table} group by 1) live (image, total) using (image)
where number <= total)sql";

constexpr std::string_view kDifferentRowsQuery = R"sql(select /* syzygy */ count(*) from (
  select md5(row({values})::text) from {copy} kept except all select md5(row({names})::text) from {table}) different)sql";

}  // namespace

bool Places::add(const db::Rows& rows) {
  const std::size_t before = all_.size();
  for (const db::Row& row : rows) all_.emplace(std::strtoull(row.front().c_str() + 1, nullptr, 10), row.front());
  return all_.size() > before;
}

std::string Places::has_row(Pages pages) const {
  std::string listed;
  for (auto one = all_.lower_bound({pages.first, ""}); one != all_.end() && one->first < pages.end; ++one)
    append_item(listed, ",", '"' + one->second + '"');
  return listed.empty() ? "false" : "kept.ctid = any ('{" + listed + "}'::pg_catalog.tid[])";
}

KeptRows::KeptRows(const Copy& copy, const LiveTable* table, std::vector<Reference> references)
    : copy_(copy), has_table_(table != nullptr), references_(std::move(references)) {
  for (const KeptColumn& kept : copy.columns) {
    const KeptColumn* now = table == nullptr ? &kept : table->described.column(table->successor_of(copy, kept)->name);
    if (now != nullptr) columns_.push_back({&kept, now->name, now->type, now->not_null, now->default_value});
  }
  std::erase_if(references_, [&](const Reference& reference) {
    return std::ranges::any_of(reference.columns, [&](const std::string& name) { return column(name) == nullptr; });
  });
  detached_.resize(references_.size());
}

const KeptRows::Column* KeptRows::column(const std::string& name) const {
  const auto found = std::ranges::find(columns_, name, &Column::name);
  return found == columns_.end() ? nullptr : &*found;
}

std::size_t KeptRows::detached() const {
  Places all = orphans_;
  for (const Places& places : detached_) all.add(places);
  return all.size() - orphans_.size();
}

std::size_t KeptRows::skipped() const {
  Places all = orphans_;
  all.add(present_);
  return all.size();
}

bool KeptRows::can_detach(const Reference& reference, const Column& column) const {
  if (std::ranges::count(reference.columns, column.name) == 0) return false;
  if (reference.on_delete == "SET DEFAULT" && !column.default_value.empty()) return true;
  return reference.on_delete.starts_with("SET") && !column.not_null;
}

// Each condition is a conjunct, so that the server can join instead of scanning a copy for every row.
std::string KeptRows::orphans_query(const Reference& reference, const KeptRows* parent) const {
  std::vector<std::string> values;
  for (const std::string& name : reference.columns)
    values.push_back(kept_value(*column(name)->kept, column(name)->type));
  std::string query = fmt::format("select /* syzygy */ kept.ctid from {} kept where pg_catalog.num_nulls({}) = 0",
                                  copy_.sql(), join_text(values, ", "));
  if (parent == nullptr || parent->has_table_)
    query += " and not " + reference.found_in(db::quoted_name(reference.parent), values);
  if (parent == nullptr) return query;
  const std::string keys = join_text(parent->columns_, ", ", [](const Column& one) {
    return kept_value(*one.kept, one.type) + " as " + db::quoted_identifier(one.name);
  });
  const std::string rows =
      fmt::format("(select {} from {} kept where not {})", keys, parent->copy_.sql(), parent->orphans_.has_row());
  return query + " and not " + reference.found_in(rows, values);
}

Result<bool> KeptRows::lacks_parent(CopySession& session, const Reference& reference) const {
  const auto rows =
      SYZYGY_TRY(session.read_as_application(kFindingParents, orphans_query(reference, nullptr) + " limit 1"));
  return !rows.empty();
}

// A row that is left out may be the parent of others, so this repeats until no more are found.
Result<void> KeptRows::find_orphans(CopySession& session, const std::vector<KeptRows*>& group) {
  for (bool repeats = true; std::exchange(repeats, false);) {
    for (KeptRows* const rows : group) {
      for (std::size_t i = 0; i < rows->references_.size(); ++i) {
        const Reference& reference = rows->references_[i];
        const auto parent = std::ranges::find_if(group, [&](const KeptRows* one) {
          return one->copy_.schema == reference.parent.schema && one->copy_.table == reference.parent.name;
        });
        const auto found = SYZYGY_TRY(session.read_as_application(
            kFindingParents, rows->orphans_query(reference, parent == group.end() ? nullptr : *parent)));
        const auto can_detach = [&](const Column& column) { return rows->can_detach(reference, column); };
        if (std::ranges::any_of(rows->columns_, can_detach)) {
          rows->detached_[i].add(found);
        } else if (rows->orphans_.add(found)) {
          repeats = true;
        }
      }
    }
  }
  return {};
}

std::pair<std::string, std::string> KeptRows::written(const LiveTable& table, Pages pages) const {
  std::string names;
  std::string values;
  for (const Column& column : columns_) {
    const LiveColumn* const live = table.column(column.name);
    if (live == nullptr || live->is_generated) continue;
    std::string value = kept_value(*column.kept, column.type);
    for (std::size_t i = 0; i < references_.size(); ++i) {
      if (detached_[i].size() == 0 || !can_detach(references_[i], column)) continue;
      const bool has_default = references_[i].on_delete == "SET DEFAULT" && !column.default_value.empty();
      value = fmt::format("case when {} then ({})::{} else {} end", detached_[i].has_row(pages),
                          has_default ? column.default_value : "null", column.type, value);
    }
    append_item(names, ", ", db::quoted_identifier(column.name));
    append_item(values, ", ", value);
  }
  return {names, values};
}

Result<std::uint64_t> KeptRows::find_present(CopySession& session, const LiveTable& table, const std::string& key,
                                             const std::string& remaining, bool trusts_key) {
  constexpr std::string_view kDoing = "compare the rows";
  const std::string matches = key.empty() ? "" : fmt::format(" join {} kept on {} and {}", copy_.sql(), key, remaining);
  const std::string rows = " from " + table.rows_sql + " live" + matches;
  if (trusts_key && !key.empty()) {
    present_.add(SYZYGY_TRY(session.read(kDoing, "select /* syzygy */ kept.ctid" + rows)));
    return 0;
  }
  const std::uint64_t in_the_way = SYZYGY_TRY(session.count(kDoing, "select /* syzygy */ count(*)" + rows));
  if (in_the_way == 0) return 0;
  const auto [names, values] = written(table, {});
  present_.add(SYZYGY_TRY(
      session.read(kDoing, fmt::format(kEqualRowsQuery, fmt::arg("copy", copy_.sql()), fmt::arg("values", values),
                                       fmt::arg("names", names), fmt::arg("table", table.rows_sql)) +
                               " and " + remaining)));
  return in_the_way - std::min<std::uint64_t>(in_the_way, present_.size());
}

std::string KeptRows::insert_into(const LiveTable& table, Pages pages) const {
  const auto [names, values] = written(table, pages);
  return fmt::format(
      "insert /* syzygy */ into {} ({}) overriding system value select {} from {} kept where {} and not {} and not {}",
      table.sql, names, values, copy_.sql(), pages.has_row("kept"), orphans_.has_row(pages), present_.has_row(pages));
}

Result<std::uint64_t> KeptRows::count_different(CopySession& session, const LiveTable& table) const {
  const auto [names, values] = written(table, {});
  return session.count("compare the rows",
                       fmt::format(kDifferentRowsQuery, fmt::arg("copy", copy_.sql()), fmt::arg("values", values),
                                   fmt::arg("names", names), fmt::arg("table", table.rows_sql)));
}

}  // namespace syzygy::dropped
