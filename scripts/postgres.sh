# shellcheck shell=bash
# Sourced by ./dev and demo/run.

# Prints the directory of a supported PostgreSQL server: the first on PATH, or else the newest of those that Debian and Red Hat keep elsewhere.
postgres_directory() {
  local server
  while read -r server; do
    server=$(readlink -f "$server") && [ -x "${server%/*}/psql" ] || continue
    [[ $("$server" --version) =~ \ ([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge 15 ] && echo "${server%/*}" && return
  done < <(type -aP postgres || true; printf '%s\n' /usr/lib/postgresql/*/bin/postgres /usr/pgsql-*/bin/postgres | sort -rV)
  return 1
}
