// URL parameters meant for an application's driver or for another migration tool. Taken from the documentation of
// libpq, pgx, lib/pq, node-postgres, pgjdbc, Npgsql, asyncpg, SQLAlchemy, ActiveRecord, Ecto, Prisma and
// golang-migrate.
#include <algorithm>
#include <array>
#include <cstddef>
#include <numeric>
#include <utility>

#include "address/postgres.h"
#include "base/text.h"

namespace syzygy::address {
namespace {

using What = Meaning::What;

struct Known {
  std::string_view parameter;  // lower case; NAME=VALUE takes precedence over NAME
  Meaning meaning;
};

constexpr std::array kKnown = {
    // The schema for unqualified names.
    Known{"search_path", {What::kSetting, "search_path"}},
    Known{"currentschema", {What::kSetting, "search_path"}},
    Known{"schema", {What::kSchema}},

    // Server settings that drivers pass through by name.
    Known{"role", {What::kSetting, "role"}},
    Known{"statement_timeout", {What::kSetting, "statement_timeout"}},
    Known{"x-statement-timeout", {What::kSetting, "statement_timeout"}},
    Known{"idle_in_transaction_session_timeout", {What::kSetting, "idle_in_transaction_session_timeout"}},
    Known{"transaction_timeout", {What::kSetting, "transaction_timeout"}},
    Known{"timezone", {What::kSetting, "timezone"}},
    Known{"datestyle", {What::kSetting, "datestyle"}},
    Known{"intervalstyle", {What::kSetting, "intervalstyle"}},
    Known{"work_mem", {What::kSetting, "work_mem"}},
    Known{"maintenance_work_mem", {What::kSetting, "maintenance_work_mem"}},
    Known{"synchronous_commit", {What::kSetting, "synchronous_commit"}},
    Known{"default_tablespace", {What::kSetting, "default_tablespace"}},
    Known{"standard_conforming_strings", {What::kSetting, "standard_conforming_strings"}},
    Known{"extra_float_digits", {What::kSetting, "extra_float_digits"}},
    Known{"readonly=true", {What::kSetting, "default_transaction_read_only"}},

    // Syzygy's own. A proxy announces a process ID of its own, as a pooler does, even if it keeps the session.
    Known{"keeps_session=true", {What::kSetting, "syzygy.keeps_session"}},
    Known{"keeps_session=false", {}},
    Known{"keeps_session", {What::kElsewhere, "write keeps_session=true or keeps_session=false"}},

    // Aliases of libpq keywords.
    Known{"applicationname", {What::kKeyword, "application_name"}},
    Known{"connecttimeout", {What::kKeyword, "connect_timeout"}},
    Known{"logintimeout", {What::kKeyword, "connect_timeout"}},
    Known{"username", {What::kKeyword, "user"}},
    Known{"targetservertype", {What::kKeyword, "target_session_attrs"}},
    Known{"targetservertype=master", {What::kKeyword, "target_session_attrs", "primary"}},
    Known{"targetservertype=preferprimary", {What::kKeyword, "target_session_attrs", "primary"}},
    Known{"targetservertype=secondary", {What::kKeyword, "target_session_attrs", "standby"}},
    Known{"targetservertype=slave", {What::kKeyword, "target_session_attrs", "standby"}},
    Known{"targetservertype=prefersecondary", {What::kKeyword, "target_session_attrs", "prefer-standby"}},
    Known{"targetservertype=preferslave", {What::kKeyword, "target_session_attrs", "prefer-standby"}},
    Known{"channelbinding", {What::kKeyword, "channel_binding"}},
    Known{"gssencmode", {What::kKeyword, "gssencmode"}},
    Known{"gssencmode=allow", {What::kKeyword, "gssencmode", "prefer"}},
    Known{"kerberosservername", {What::kKeyword, "krbsrvname"}},
    Known{"pghost", {What::kKeyword, "host"}},
    Known{"pgport", {What::kKeyword, "port"}},
    Known{"pgdbname", {What::kKeyword, "dbname"}},

    // Rejected: Syzygy has its own flag, directive or command for these.
    Known{"lock_timeout", {What::kElsewhere, "remove it and use --lock-timeout"}},
    Known{"x-migrations-table", {What::kElsewhere, "remove it, as it only applies to golang-migrate's history table"}},
    Known{"x-migrations-table-quoted",
          {What::kElsewhere, "remove it, as it only applies to golang-migrate's history table"}},
    Known{"sslaccept", {What::kElsewhere, "use sslmode=require, or sslmode=verify-full with sslrootcert"}},
    Known{"sslidentity", {What::kElsewhere, "use sslcert and sslkey, each with a PEM file"}},

    // Rejected: Java classes that choose the server, or how it and the user are authenticated.
    Known{"sslfactory", {What::kElsewhere, "use sslmode=verify-full with sslrootcert=system or a PEM file"}},
    Known{"sslhostnameverifier", {What::kElsewhere, "use sslmode=verify-full, or verify-ca to accept any host name"}},
    Known{"sslpasswordcallback", {What::kElsewhere, "use sslpassword"}},
    Known{"socketfactory", {What::kElsewhere, "give the host or socket directory of the server or its proxy"}},
    Known{"authenticationpluginclassname", {What::kElsewhere, "remove it and use --password-command"}},

    // Ignored: options of pools, prepared statements and drivers.
    Known{"x-multi-statement", {}},
    Known{"x-multi-statement-max-size", {}},
    Known{"x-lock-strategy", {}},
    Known{"x-lock-table", {}},
    Known{"pgbouncer", {}},
    Known{"supa", {}},
    Known{"connection_limit", {}},
    Known{"pool_timeout", {}},
    Known{"socket_timeout", {}},
    Known{"sockettimeout", {}},
    Known{"statement_cache_size", {}},
    Known{"pool", {}},
    Known{"pooling", {}},
    Known{"pool_size", {}},
    Known{"max_overflow", {}},
    Known{"pool_recycle", {}},
    Known{"pool_pre_ping", {}},
    Known{"pool_max_conns", {}},
    Known{"pool_min_conns", {}},
    Known{"pool_min_idle_conns", {}},
    Known{"pool_max_conn_lifetime", {}},
    Known{"pool_max_conn_lifetime_jitter", {}},
    Known{"pool_max_conn_idle_time", {}},
    Known{"pool_health_check_period", {}},
    Known{"minpoolsize", {}},
    Known{"maxpoolsize", {}},
    Known{"checkout_timeout", {}},
    Known{"reaping_frequency", {}},
    Known{"idle_timeout", {}},
    Known{"conn_max_age", {}},
    Known{"conn_health_checks", {}},
    Known{"prepared_statements", {}},
    Known{"advisory_locks", {}},
    Known{"default_query_exec_mode", {}},
    Known{"statement_cache_capacity", {}},
    Known{"statement_cache_mode", {}},
    Known{"description_cache_capacity", {}},
    Known{"prefer_simple_protocol", {}},
    Known{"binary_parameters", {}},
    Known{"disable_prepared_binary_result", {}},
    Known{"prepared_statement_cache_size", {}},
    Known{"prepared_statement_name_func", {}},
    Known{"preparethreshold", {}},
    Known{"preparedstatementcachequeries", {}},
    Known{"preparedstatementcachesizemib", {}},
    Known{"binarytransfer", {}},
    Known{"rewritebatchedinserts", {}},
    Known{"prefer_query_mode", {}},
    Known{"preferquerymode", {}},
    Known{"defaultrowfetchsize", {}},
    Known{"stringtype", {}},
    Known{"loggerlevel", {}},
    Known{"tcpkeepalive", {}},
    Known{"uselibpqcompat", {}},
    Known{"encoding", {}},
    Known{"charset", {}},
    Known{"adaptivefetch", {}},
    Known{"adaptivefetchmaximum", {}},
    Known{"adaptivefetchminimum", {}},
    Known{"allowencodingchanges", {}},
    Known{"assumeminserverversion", {}},
    Known{"autosave", {}},
    Known{"binarytransferdisable", {}},
    Known{"binarytransferenable", {}},
    Known{"cancelsignaltimeout", {}},
    Known{"cleanupsavepoints", {}},
    Known{"databasemetadatacachefields", {}},
    Known{"databasemetadatacachefieldsmib", {}},
    Known{"disablecolumnsanitiser", {}},
    Known{"escapesyntaxcallmode", {}},
    Known{"groupstartupparameters", {}},
    Known{"gssresponsetimeout", {}},
    Known{"gssusedefaultcreds", {}},
    Known{"hideunprivilegedobjects", {}},
    Known{"hostrecheckseconds", {}},
    Known{"jaasapplicationname", {}},
    Known{"jaaslogin", {}},
    Known{"loadbalancehosts", {}},
    Known{"localsocketaddress", {}},
    Known{"loggerfile", {}},
    Known{"logservererrordetail", {}},
    Known{"logunclosedconnections", {}},
    Known{"maxresultbuffer", {}},
    Known{"maxsendbuffersize", {}},
    Known{"protocolversion", {}},
    Known{"quotereturningidentifiers", {}},
    Known{"readonly", {}},
    Known{"readonlymode", {}},
    Known{"receivebuffersize", {}},
    Known{"sendbuffersize", {}},
    Known{"socketfactoryarg", {}},
    Known{"sslfactory=org.postgresql.ssl.libpqfactory", {}},
    Known{"sslfactory=org.postgresql.ssl.nonvalidatingfactory", {}},
    Known{"sslfactoryarg", {}},
    Known{"sslnegotiation", {}},
    Known{"sslresponsetimeout", {}},
    Known{"sspiserviceclass", {}},
    Known{"tcpnodelay", {}},
    Known{"unknownlength", {}},
    Known{"usespnego", {}},
    Known{"xmlfactoryfactory", {}},
};

// Levenshtein distance.
std::size_t distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 0; i < a.size(); ++i) {
    std::size_t corner = std::exchange(row[0], i + 1);
    for (std::size_t j = 0; j < b.size(); ++j) {
      const std::size_t changed = corner + (a[i] == b[j] ? 0 : 1);
      corner = row[j + 1];
      row[j + 1] = std::min({changed, corner + 1, row[j] + 1});
    }
  }
  return row[b.size()];
}

}  // namespace

std::optional<Meaning> meaning_of(std::string_view parameter, std::string_view value) {
  for (const std::string& key : {to_lower(parameter) + "=" + to_lower(value), to_lower(parameter)}) {
    const auto* found = std::ranges::find(kKnown, std::string_view(key), &Known::parameter);
    if (found != kKnown.end()) return found->meaning;
  }
  return std::nullopt;
}

std::string_view nearest(std::string_view name, const std::vector<std::string_view>& names) {
  const std::string lower = to_lower(name);
  std::string_view best;
  std::size_t least = std::min<std::size_t>(3, lower.size() / 3 + 1);
  for (const std::string_view one : names) {
    const std::size_t away = distance(lower, one);
    if (away >= least) continue;
    least = away;
    best = one;
  }
  return best;
}

}  // namespace syzygy::address
