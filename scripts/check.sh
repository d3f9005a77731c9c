# shellcheck shell=bash
# ./dev check: selects checks from the table in checks.sh, runs each to its end, and prints a summary. Sourced by ./dev.
#
# A job is a check, or NAME@VERSION for a check on one major version of PostgreSQL. The nightly workflow runs the jobs in parallel.

# field_of NAME COLUMN: prints a column of that check's row, or nothing if there is no such check.
field_of() { awk -F ' *[|] *' -v name="$1" -v column="$2" '$1 == name {print $column}' <<<"$checks"; }

all_checks() { awk -F ' *[|] *' 'NF && $2 !~ /on request/ {print $1}' <<<"$checks"; }

# jobs_of NAME...: prints the jobs of these checks, one per line. With SYZYGY_TEST_POSTGRES set, a check runs once, on that server.
# A sample leaves out the oldest version.
jobs_of() {
  local name
  for name in "$@"; do
    [[ $name =~ ^[a-z-]+(@[0-9]+)?$ && -n $(field_of "${name%@*}" 1) ]] || usage_error "unknown check $name; ./dev check --list lists them"
    case ${SYZYGY_TEST_POSTGRES:+chosen}$(field_of "$name" 2) in
      both)
        [ -n "$sample" ] || echo "$name@$oldest_postgres"
        echo "$name@$newest_postgres"
        ;;
      newest*) echo "$name@$newest_postgres" ;;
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

replay_command() { echo "${SYZYGY_TIDY_BASE:+SYZYGY_TIDY_BASE=$SYZYGY_TIDY_BASE }SYZYGY_SEED=$SYZYGY_SEED ./dev check ${sample:+--sample }$1"; }

# attempt_job JOB: runs it, and sets job_result (passed, FAILED or NOT RUN), job_seconds and job_remark.
attempt_job() {
  local began=$SECONDS status reason_file
  reason_file=$(mktemp)  # for cannot_run
  # Bash ignores `set -e` in everything that is called from a condition, so the status cannot be tested with `if` or `||`.
  set +e
  run_job "$1"
  status=$?
  set -e
  job_seconds=$((SECONDS - began))
  if [ -s "$reason_file" ]; then
    job_result='NOT RUN' job_remark=$(<"$reason_file")
  elif [ $status = 0 ]; then
    job_result=passed job_remark=
  else
    job_result=FAILED job_remark="replay: $(replay_command "$1")"
  fi
  rm -f "$reason_file"
}

# summarize TABLE RESULT...: fails unless every result is `passed`.
summarize() {
  local result passed=0 failed=0 not_run=
  for result in "${@:2}"; do
    case $result in
      passed) passed=$((passed + 1)) ;;
      FAILED) failed=$((failed + 1)) ;;
      *) not_run=$((not_run + 1)) ;;
    esac
  done
  say "summary: $passed passed, $failed failed${not_run:+, $not_run could not run}"
  echo "$1"
  [ $passed = $(($# - 1)) ]
}

# run_jobs JOB...: fails unless all of them pass.
run_jobs() {
  local job rows=() results=()
  export SYZYGY_SEED=${SYZYGY_SEED:-$((RANDOM << 15 | RANDOM))}
  say "seed $SYZYGY_SEED"
  trap 'exit 130' INT
  for job in "$@"; do
    attempt_job "$job"
    rows+=("$(printf '%-7s %-14s %5d s%s' "$job_result" "$job" "$job_seconds" "${job_remark:+  $job_remark}")")
    results+=("$job_result")
  done
  summarize "$(printf '%s\n' "${rows[@]}")" "${results[@]}"
}

list_jobs() {
  local job
  for job in "$@"; do printf '%-14s %s\n' "$job" "$(field_of "${job%@*}" 3)"; done
}

# ./dev check [--sample] [--list] [NAME...]
command_check() {
  local argument list='' names=() action selected
  for argument in "$@"; do
    case $argument in
      --sample) sample=1 ;;
      --list) list=1 ;;
      *) names+=("$argument") ;;
    esac
  done
  if [ -n "$list" ]; then action=$(size list_jobs list_records); else action=$(size run_jobs sample_jobs); fi
  # shellcheck disable=SC2046
  if [ ${#names[@]} -gt 0 ]; then set -- "${names[@]}"; else set -- $(all_checks); fi
  selected=$(jobs_of "$@")
  # shellcheck disable=SC2086
  $action $selected
}
