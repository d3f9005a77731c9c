# shellcheck shell=bash
# Runs the tests through CTest, selected by the labels that tests/CMakeLists.txt defines. Sourced by ./dev.

slow_labels='long|planted|compare'  # what ./dev test leaves to ./dev check
costly_labels='needs-migration-tools|needs-helm|browser'  # the checks tools, charts and dashboard, whose programs take minutes to install
scratch=

# Passing tests are listed on a terminal, but not in a log, where they would hide the failures.
without_passed() {
  if [ -t 1 ]; then cat; else
    grep --line-buffered -Ev '^ +Start +[0-9]+: |^ *[0-9]+/[0-9]+ Test +#[0-9]+: .* Passed +[0-9.]+ sec$' || [ $? = 1 ]
  fi
}

# The servers of the tests make and remove a hundred thousand small files, and ext4 looks at what was removed in the last minutes again for
# each new one: a third of all the time that the tests take. Where there is plenty of memory they write there, unless TMPDIR says where.
scratch_in_memory() {
  [ -z "${TMPDIR:-}" ] && [ -w /dev/shm ] || return 0
  [ "$(df --output=avail /dev/shm | tail -n 1)" -gt $((6 << 20)) ] || return 0
  [ "$(awk '/^MemAvailable:/ {print $2}' /proc/meminfo)" -gt $((8 << 20)) ] || return 0
  local directory
  directory=$(mktemp -d /dev/shm/syzygy-tests.XXXXXX)
  chmod 755 "$directory"  # for the user that PostgreSQL runs as
  printf '#!/bin/sh\n' >"$directory/may-be-run"
  chmod 755 "$directory/may-be-run"
  if "$directory/may-be-run" 2>/dev/null; then
    scratch=$directory
    export TMPDIR=$directory
  else
    rm -rf "$directory"
  fi
}

remove_scratch() { [ -z "$scratch" ] || rm -rf "$scratch"; }

# labels_of PRESET CTEST_ARGUMENT...: prints the labels of the selected tests, one per line.
labels_of() { ctest --test-dir "build/$1" --print-labels "${@:2}" | sed -n 's/^  //p'; }

# install_tools LABELS: installs the virtual environment and the third-party programs that tests with these labels need.
install_tools() {
  local tools
  grep -qx e2e <<<"$1" || return 0
  ! grep -qx browser <<<"$1" || install_packages browser
  ! grep -qx needs-migration-tools <<<"$1" || install_packages tools
  mapfile -t tools < <(sed -n 's/^needs-//p' <<<"$1")
  in_venv -m tests.e2e.support.tools "${tools[@]}"
}

# run_tests PRESET CTEST_ARGUMENT...
# Runs the tests of a build tree in parallel: most of them wait for a server or a lease, not for the CPU. Up to ten failed tests are rerun
# one at a time, and reported as flaky if they then pass. There is no rerun with SYZYGY_TEST_RERUN=0, and never under a sanitizer: a race or
# a memory error is a bug even if it shows only once.
run_tests() {
  local preset=$1 log=build/$1/Testing/Temporary/LastTestsFailed.log failed
  shift
  install_tools "$(labels_of "$preset" "$@")"
  # The tests write no bytecode, and each of their hundreds of manage.py processes would compile the client again.
  python3 -m compileall -qq client/python/syzygy_client >/dev/null || true
  scratch_in_memory
  rm -f "$log"
  GTEST_BRIEF=1 ctest --test-dir "build/$preset" --output-on-failure --parallel $((jobs * 3)) --no-tests=error "$@" | without_passed && return
  if [ "${SYZYGY_TEST_RERUN:-1}" = 0 ] || grep -q '^SYZYGY_SANITIZE:[A-Z]*=.' "build/$preset/CMakeCache.txt"; then return 1; fi
  failed=$(sed 's/^[0-9]*://' "$log" 2>/dev/null | sort | paste -sd ' ') || return 1
  [ -n "$failed" ] && [ "$(wc -l <"$log")" -le 10 ] || return 1
  say "rerunning the failed tests: $failed"
  # By their names: --rerun-failed counts tests otherwise than a run that leaves some out.
  local names
  names=$(sed 's/^[0-9]*://; s/[][\.*^$()+?|]/\\&/g' "$log" | paste -sd '|')
  GTEST_BRIEF=1 ctest --test-dir "build/$preset" --output-on-failure --no-tests=error --tests-regex "^($names)\$" | without_passed || return 1
  printf -- '-- flaky: failed once, passed when repeated: %s\n' "$failed"
}

# ./dev test [unit | --all] [REGEX]
# Any argument also selects from the costly tests. They mostly wait, so --all takes less time than their checks would after the suite.
command_test() {
  local selection labels left_out=$slow_labels
  export SYZYGY_SEED=${SYZYGY_SEED:-1}
  install_packages build unit
  say "building"
  if [ "${1:-}" = unit ]; then
    selection=(--label-regex '^unit$' ${2:+--tests-regex "$2"})
    build dev unit_test_programs
  else
    [ $# -gt 0 ] || left_out+="|$costly_labels"
    [ "${1:-}" != --all ] || shift
    selection=(--label-exclude "^($left_out)\$" ${1:+--tests-regex "$1"})
    configure dev
    labels=$(labels_of dev "${selection[@]}")  # before the build starts to rewrite the lists of tests
    start_build build dev test_programs
    install_packages run test demo
    install_tools "$labels"
    finish_build
  fi
  say "testing"
  run_tests dev "${selection[@]}"
}
