# shellcheck shell=bash
# ./dev check --sample: runs each check at a small size, and keeps its result and its output in build/sample. Sourced by ./dev.
#
# A job is not repeated if it has passed on the same sources with the same settings, so the same command continues an interrupted run.

sample=         # 1 in a sample
test_subset=()  # in a sample, the arguments with which CTest runs every tenth test
records=build/sample

# size FULL SMALL: prints the one that applies to this run.
size() { if [ -z "$sample" ]; then echo "$1"; else echo "$2"; fi; }

# preset_for PRESET: prints that preset, or in a sample its variant that is quicker to compile.
preset_for() { size "$1" "$1-sample"; }

# Prints the commit, followed by a checksum of the uncommitted changes if there are any. Prints `unknown` outside a git checkout.
current_sources() {
  local commit changes
  commit=$(git rev-parse --short=8 HEAD 2>/dev/null) || { echo unknown && return; }
  changes=$(git diff --binary --no-ext-diff HEAD && git ls-files -z --others --exclude-standard | xargs -0 -r cksum -- 2>&1) || true
  echo "$commit${changes:++$(sha1sum <<<"$changes" | cut -c 1-6)}"
}

# A checksum, because a variable can hold a secret.
current_settings() { env | grep '^SYZYGY' | sort | sha1sum | cut -c 1-8; }

# has_passed JOB SOURCES
has_passed() {
  [ "$2" != unknown ] && [ -e "$records/$1" ] || return 1
  [ "$(cut -f 1-3 "$records/$1")" = "passed"$'\t'"$2"$'\t'"$(current_settings)" ]
}

# Prints the last result of each job.
list_records() {
  local job result sources seconds finished remark
  for job in "$@"; do
    if [ -e "$records/$job" ]; then
      IFS=$'\t' read -r result sources _ seconds finished remark <"$records/$job"
      printf '%-7s %-14s %5d s  %s  %s%s\n' "$result" "$job" "$seconds" "$finished" "$sources" "${remark:+  $remark}"
    else
      echo "pending $job"
    fi
  done
}

# sample_jobs JOB...: fails unless all of them pass.
sample_jobs() {
  local job sources results=()
  export SYZYGY_SEED=${SYZYGY_SEED:-1}
  test_subset=(--tests-information "$((SYZYGY_SEED % 10 + 1)),,10")
  mkdir -p $records
  say "seed $SYZYGY_SEED; the output of each check is in $records/NAME.log"
  trap 'exit 130' INT
  for job in "$@"; do
    sources=$(current_sources)
    if has_passed "$job" "$sources"; then
      echo "$job: already passed on $sources"
      results+=(passed)
      continue
    fi
    printf '%s: ' "$job"
    rm -f "$records/$job"
    attempt_job "$job" >"$records/$job.log" 2>&1
    printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$job_result" "$sources" "$(current_settings)" "$job_seconds" "$(date -u +%FT%TZ)" "$job_remark" >"$records/$job.new"
    mv "$records/$job.new" "$records/$job"
    echo "$job_result"
    results+=("$job_result")
  done
  summarize "$(list_records "$@")" "${results[@]}"
}
