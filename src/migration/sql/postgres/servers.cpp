// Server-level statements: maintenance, databases, tablespaces and replication.
#include "migration/sql/postgres/families.h"

namespace syzygy::migration::postgres {
namespace {

void read_vacuum(const JsonValue& node, Analysis& analysis) {
  const ActionDetail detail =
      has_option(list(node, "options"), "full") ? ActionDetail::kVacuumFull : ActionDetail::kNone;
  for (const auto& item : list(node, "rels")) {
    analysis.actions.push_back(
        act(ActionKind::kMaintenance, relation(child(child(item, "VacuumRelation"), "relation")), detail));
  }
  if (analysis.actions.empty()) {
    analysis.actions.push_back(act(ActionKind::kMaintenance, {}, detail));
  }
  if (flag(node, "is_vacuumcmd")) refused_in_transaction(analysis, "VACUUM");
}

void read_cluster(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kMaintenance, relation(child(node, "relation")), ActionDetail::kCluster));
  if (!node.contains("relation")) refused_in_transaction(analysis, "CLUSTER without a table");
}

void read_reindex(const JsonValue& node, Analysis& analysis) {
  const std::string kind = text(node, "kind");
  Action action =
      act(ActionKind::kReindex,
          relation(child(node, "relation"), kind == "REINDEX_OBJECT_INDEX" ? ObjectKind::kIndex : ObjectKind::kTable));
  action.concurrently = has_option(list(node, "params"), "concurrently");
  if (action.concurrently) refused_in_transaction(analysis, "REINDEX CONCURRENTLY");
  if (!node.contains("relation")) refused_in_transaction(analysis, "REINDEX of a schema, a database or the system");
  analysis.actions.push_back(std::move(action));
}

void read_refresh(const JsonValue& node, Analysis& analysis) {
  Action action = act(ActionKind::kMaintenance, relation(child(node, "relation"), ObjectKind::kMaterializedView),
                      ActionDetail::kRefresh);
  action.concurrently = flag(node, "concurrent");
  analysis.actions.push_back(std::move(action));
}

void read_create_subscription(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kCreate, {ObjectKind::kOther, "", text(node, "subname")}));
  const JsonValue& options = list(node, "options");
  if (!option_is_off(options, "connect") && !option_is_off(options, "create_slot")) {
    refused_in_transaction(analysis, "CREATE SUBSCRIPTION that creates a replication slot");
  }
}

void read_alter_subscription(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kAlterOther, {ObjectKind::kOther, "", text(node, "subname")}));
  const std::string kind = text(node, "kind");
  const bool refreshes = kind == "ALTER_SUBSCRIPTION_REFRESH" ||
                         (kind.ends_with("_PUBLICATION") && !option_is_off(list(node, "options"), "refresh"));
  if (refreshes) refused_in_transaction(analysis, "ALTER SUBSCRIPTION that refreshes");
}

void read_drop_subscription(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kDrop, {ObjectKind::kOther, "", text(node, "subname")}));
  refused_in_transaction(analysis, "DROP SUBSCRIPTION");
}

void read_alter_database(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(ActionKind::kAlterOther, {ObjectKind::kDatabase, "", text(node, "dbname")}));
  if (has_option(list(node, "options"), "tablespace"))
    refused_in_transaction(analysis, "ALTER DATABASE SET TABLESPACE");
}

template <ActionKind kind, ObjectKind object, const char* key, const char* what>
void outside(const JsonValue& node, Analysis& analysis) {
  named<kind, object, key>(node, analysis);
  refused_in_transaction(analysis, what);
}

constexpr char kDatabaseName[] = "dbname", kTablespaceName[] = "tablespacename", kPublicationName[] = "pubname",
               kNoName[] = "-", kCreateDatabase[] = "CREATE DATABASE", kDropDatabase[] = "DROP DATABASE",
               kCreateTablespace[] = "CREATE TABLESPACE", kDropTablespace[] = "DROP TABLESPACE",
               kAlterSystem[] = "ALTER SYSTEM";

}  // namespace

Family servers() {
  using A = ActionKind;
  using O = ObjectKind;
  return {
      {"CreatePublicationStmt", named<A::kCreate, O::kOther, kPublicationName>},
      {"VacuumStmt", read_vacuum},
      {"ClusterStmt", read_cluster},
      {"ReindexStmt", read_reindex},
      {"RefreshMatViewStmt", read_refresh},
      {"CheckPointStmt", plain<A::kMaintenance>},
      {"CreatedbStmt", outside<A::kCreate, O::kDatabase, kDatabaseName, kCreateDatabase>},
      {"DropdbStmt", outside<A::kDrop, O::kDatabase, kDatabaseName, kDropDatabase>},
      {"CreateTableSpaceStmt", outside<A::kCreate, O::kOther, kTablespaceName, kCreateTablespace>},
      {"DropTableSpaceStmt", outside<A::kDrop, O::kOther, kTablespaceName, kDropTablespace>},
      {"AlterSystemStmt", outside<A::kAlterOther, O::kOther, kNoName, kAlterSystem>},
      {"AlterDatabaseStmt", read_alter_database},
      {"CreateSubscriptionStmt", read_create_subscription},
      {"AlterSubscriptionStmt", read_alter_subscription},
      {"DropSubscriptionStmt", read_drop_subscription},
      {"AlterDatabaseSetStmt", plain<A::kAlterOther>},
      {"AlterDatabaseRefreshCollStmt", plain<A::kAlterOther>},
      {"AlterPublicationStmt", plain<A::kAlterOther>},
      {"AlterTableSpaceOptionsStmt", plain<A::kAlterOther>},
      {"AlterTableMoveAllStmt", plain<A::kAlterOther>},
  };
}

}  // namespace syzygy::migration::postgres
