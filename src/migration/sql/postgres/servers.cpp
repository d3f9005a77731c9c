// Server-level statements: maintenance, databases, tablespaces and replication.
#include "migration/sql/postgres/families.h"

namespace syzygy::migration::postgres {
namespace {

void read_vacuum(const JsonValue& node, Reading& analysis) {
  const Operation operation =
      has_option(list(node, "options"), "full") ? Operation(op::VacuumFull{}) : op::OtherMaintenance{};
  for (const auto& item : list(node, "rels"))
    add(analysis, operation, relation(child(child(item, "VacuumRelation"), "relation")));
  if (analysis.actions.empty()) add(analysis, operation);
  if (flag(node, "is_vacuumcmd")) refused_in_transaction(analysis, "VACUUM");
}

void read_cluster(const JsonValue& node, Reading& analysis) {
  add(analysis, op::Cluster{}, relation(child(node, "relation")));
  if (!node.contains("relation")) refused_in_transaction(analysis, "CLUSTER without a table");
}

void read_reindex(const JsonValue& node, Reading& analysis) {
  const std::string kind = text(node, "kind");
  Action& action =
      add(analysis, op::Reindex{kind == "REINDEX_OBJECT_SYSTEM"},
          relation(child(node, "relation"), kind == "REINDEX_OBJECT_INDEX" ? ObjectKind::kIndex : ObjectKind::kTable));
  action.concurrently = has_option(list(node, "params"), "concurrently");
  if (action.concurrently) refused_in_transaction(analysis, "REINDEX CONCURRENTLY");
  if (!node.contains("relation")) refused_in_transaction(analysis, "REINDEX of a schema, a database or the system");
}

void read_refresh(const JsonValue& node, Reading& analysis) {
  const ObjectName name = relation(child(node, "relation"), ObjectKind::kMaterializedView);
  add(analysis, op::Refresh{{}, flag(node, "skipData")}, name).concurrently = flag(node, "concurrent");
}

void read_create_subscription(const JsonValue& node, Reading& analysis) {
  add(analysis, op::CreateOther{}, {ObjectKind::kOther, "", text(node, "subname")});
  const JsonValue& options = list(node, "options");
  if (!option_is_off(options, "connect") && !option_is_off(options, "create_slot")) {
    refused_in_transaction(analysis, "CREATE SUBSCRIPTION that creates a replication slot");
  }
}

void read_alter_subscription(const JsonValue& node, Reading& analysis) {
  add(analysis, op::AlterOther{}, {ObjectKind::kOther, "", text(node, "subname")});
  const std::string kind = text(node, "kind");
  const bool refreshes = kind == "ALTER_SUBSCRIPTION_REFRESH" ||
                         (kind.ends_with("_PUBLICATION") && !option_is_off(list(node, "options"), "refresh"));
  if (refreshes) refused_in_transaction(analysis, "ALTER SUBSCRIPTION that refreshes");
}

void read_drop_subscription(const JsonValue& node, Reading& analysis) {
  add(analysis, op::Drop{}, {ObjectKind::kOther, "", text(node, "subname")});
  refused_in_transaction(analysis, "DROP SUBSCRIPTION");
}

void read_alter_database(const JsonValue& node, Reading& analysis) {
  add(analysis, op::AlterOther{}, {ObjectKind::kDatabase, "", text(node, "dbname")});
  if (has_option(list(node, "options"), "tablespace"))
    refused_in_transaction(analysis, "ALTER DATABASE SET TABLESPACE");
}

template <class Kind, ObjectKind object, const char* key, const char* what>
void outside(const JsonValue& node, Reading& analysis) {
  named<Kind, object, key>(node, analysis);
  refused_in_transaction(analysis, what);
}

constexpr char kDatabaseName[] = "dbname", kTablespaceName[] = "tablespacename", kPublicationName[] = "pubname",
               kNoName[] = "-", kCreateDatabase[] = "CREATE DATABASE", kDropDatabase[] = "DROP DATABASE",
               kCreateTablespace[] = "CREATE TABLESPACE", kDropTablespace[] = "DROP TABLESPACE",
               kAlterSystem[] = "ALTER SYSTEM";

}  // namespace

Family servers() {
  using O = ObjectKind;
  return {
      {"CreatePublicationStmt", named<op::CreateOther, O::kOther, kPublicationName>},
      {"VacuumStmt", read_vacuum},
      {"ClusterStmt", read_cluster},
      {"ReindexStmt", read_reindex},
      {"RefreshMatViewStmt", read_refresh},
      {"CheckPointStmt", plain<op::OtherMaintenance>},
      {"CreatedbStmt", outside<op::CreateOther, O::kDatabase, kDatabaseName, kCreateDatabase>},
      {"DropdbStmt", outside<op::Drop, O::kDatabase, kDatabaseName, kDropDatabase>},
      {"CreateTableSpaceStmt", outside<op::CreateOther, O::kOther, kTablespaceName, kCreateTablespace>},
      {"DropTableSpaceStmt", outside<op::Drop, O::kOther, kTablespaceName, kDropTablespace>},
      {"AlterSystemStmt", outside<op::AlterOther, O::kOther, kNoName, kAlterSystem>},
      {"AlterDatabaseStmt", read_alter_database},
      {"CreateSubscriptionStmt", read_create_subscription},
      {"AlterSubscriptionStmt", read_alter_subscription},
      {"DropSubscriptionStmt", read_drop_subscription},
      {"AlterDatabaseSetStmt", plain<op::AlterOther>},
      {"AlterDatabaseRefreshCollStmt", plain<op::AlterOther>},
      {"AlterPublicationStmt", plain<op::AlterOther>},
      {"AlterTableSpaceOptionsStmt", plain<op::AlterOther>},

  };
}

}  // namespace syzygy::migration::postgres
