# shellcheck shell=bash
# ./dev check: selects checks from the table in checks.sh, runs each to its end, and prints a summary. Sourced by ./dev.
#
# A job is a check, or NAME@VERSION for a check on one major version of PostgreSQL. The nightly workflow runs the jobs in parallel.

# field_of NAME COLUMN: prints a column of that check's row, or nothing if there is no such check.
field_of() { awk -F ' *[|] *' -v name="$1" -v column="$2" '$1 == name {print $column}' <<<"$checks"; }

all_checks() { awk -F ' *[|] *' 'NF && $2 != "on request" {print $1}' <<<"$checks"; }

# jobs_of NAME...: prints the jobs of these checks, one per line. With SYZYGY_TEST_POSTGRES set, a check runs once, on that server.
jobs_of() {
  local name
  for name in "$@"; do
    [[ $name =~ ^[a-z-]+(@[0-9]+)?$ && -n $(field_of "${name%@*}" 1) ]] || usage_error "unknown check $name; ./dev check --list lists them"
    case ${SYZYGY_TEST_POSTGRES:+chosen}$(field_of "$name" 2) in
      both) printf '%s\n' "$name@$oldest_postgres" "$name@$newest_postgres" ;;
      newest) echo "$name@$newest_postgres" ;;
      *) echo "$name" ;;
    esac
  done
}

# use_postgres VERSION: makes the tests start that version, from Debian if it is installed, or else from conda-forge.
use_postgres() {
  install_packages demo
  export SYZYGY_TEST_POSTGRES=/usr/lib/postgresql/$1/bin
  if [ ! -x "$SYZYGY_TEST_POSTGRES/postgres" ]; then
    SYZYGY_TEST_POSTGRES=$PWD/build/postgresql-$1/bin
    conda_install "${SYZYGY_TEST_POSTGRES%/bin}" "postgresql=$1"
  fi
  "$SYZYGY_TEST_POSTGRES/postgres" --version
}

# Runs in a subshell, so that a job's variables and failure do not reach the next job.
run_job() (
  set -e
  trap cleanup EXIT
  local name=${1%@*}
  say "check $1: $(field_of "$name" 3)"
  [ "$name" = "$1" ] || use_postgres "${1#*@}"
  "check_${name//-/_}"
)

replay_command() { echo "${SYZYGY_TIDY_BASE:+SYZYGY_TIDY_BASE=$SYZYGY_TIDY_BASE }SYZYGY_SEED=$SYZYGY_SEED ./dev check $1"; }

# run_jobs JOB...: fails if any of them fails.
run_jobs() {
  local job began status summary='' failed=0
  export SYZYGY_SEED=${SYZYGY_SEED:-$((RANDOM << 15 | RANDOM))}
  say "seed $SYZYGY_SEED"
  trap 'exit 130' INT
  for job in "$@"; do
    began=$SECONDS
    # Bash ignores `set -e` in everything that is called from a condition, so the status cannot be tested with `if` or `||`.
    set +e
    run_job "$job"
    status=$?
    set -e
    if [ $status = 0 ]; then
      summary+=$(printf '\npassed  %-14s %5d s' "$job" $((SECONDS - began)))
    else
      summary+=$(printf '\nFAILED  %-14s %5d s  replay: %s' "$job" $((SECONDS - began)) "$(replay_command "$job")")
      failed=$((failed + 1))
    fi
  done
  say "summary: $(($# - failed)) passed, $failed failed$summary"
  [ $failed = 0 ]
}

list_jobs() {
  local job
  for job in "$@"; do printf '%-14s %s\n' "$job" "$(field_of "${job%@*}" 3)"; done
}

# ./dev check [--list] [NAME...]
command_check() {
  local action=run_jobs selected
  [ "${1:-}" != --list ] || { action=list_jobs && shift; }
  # shellcheck disable=SC2046
  [ $# -gt 0 ] || set -- $(all_checks)
  selected=$(jobs_of "$@")
  # shellcheck disable=SC2086
  $action $selected
}
