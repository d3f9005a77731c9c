// attachments.h - the part of the Schema that knows what is built on tables and columns: views, policies and the other
// users of a column, publications and sequences.
//
// It forgets what it cannot follow, so that `split` refuses no valid migration; the generated guard finds the rest in
// the live database. An update parses the statement again, and is linear in the number of attachments. Pure.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "migration/schema/used_columns.h"

namespace syzygy::migration {

// An object that depends on columns, and cannot follow them to a copy.
struct ColumnUser {
  std::string kind;   // "materialized view"
  ObjectName object;  // of a generated column, only the name
  ObjectName table;   // that it belongs to, if any
  std::vector<UsedColumn> columns = {};
  std::vector<ObjectName> needs = {};  // it is dropped with any of these

  [[nodiscard]] std::string description() const { return kind + " " + object.name; }
};

class Attachments {
 public:
  // `schema` has the tables as the statement leaves them.
  void apply(const std::string& statement, const Analysis& analysis, const Schema& schema);

  [[nodiscard]] std::vector<ColumnUser> users_of(const ObjectName& table, const std::string& column) const;
  // The functions, types and relations that stop being used if the action removes its object, as far as views,
  // policies, rules, routines, defaults and generated columns use them.
  [[nodiscard]] std::vector<ObjectName> released_by(const Action& removal) const;
  // A publication that would send a new column of the table to its subscribers; empty if there is none.
  [[nodiscard]] std::string publication_of(const ObjectName& table) const;
  // Whether the column's default is nextval().
  [[nodiscard]] bool is_numbered(const ObjectName& table, const std::string& column) const;

 private:
  struct Published {
    std::string publication;
    ObjectName table;  // without a name: all tables of its schema, or without that too, of the database
  };

  void forget(const Action& action);
  void drop(const ObjectName& object);
  void drop_users(const std::function<bool(const ColumnUser&)>& matches);
  void rename_object(const Action& action);
  void rename_column(const Action& action);
  void read(const JsonValue& node, const Analysis& analysis, const Schema& schema);
  void read_columns(const JsonValue& node, const Analysis& analysis, const Schema& schema);
  void read_expression(const JsonValue& expression, UsedColumn column, const Analysis& analysis, const Schema& schema);
  void read_publication(const JsonValue& node, const Analysis& analysis, const Schema& schema);
  void add(ColumnUser user);

  std::vector<ColumnUser> users_;
  std::set<std::string> user_names_;     // every name that one of users_ has had, so that a new name needs no search
  std::vector<ColumnUser> expressions_;  // defaults and generation expressions that name an object; each has one column
  std::vector<Published> published_;
  std::vector<UsedColumn> numbered_;
};

}  // namespace syzygy::migration
