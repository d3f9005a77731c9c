# shellcheck shell=bash
# Runs the tests through CTest, selected by the labels that tests/CMakeLists.txt defines. Sourced by ./dev.

slow_labels='long|planted|compare'  # what ./dev test --all leaves to ./dev check
costly_labels='needs-migration-tools|needs-helm|browser'  # the checks tools, charts and dashboard, whose programs take minutes to install
passed_subjects=${XDG_CACHE_HOME:-$HOME/.cache}/syzygy/passed-subjects
pending_subjects=build/pending-subjects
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
  local tools venv=(--core build/venv)
  grep -qx e2e <<<"$1" || return 0
  ! grep -qx browser <<<"$1" || install_packages browser
  ! grep -qx needs-migration-tools <<<"$1" || install_packages tools
  ! grep -qx full-venv <<<"$1" || venv=(build/venv)
  mapfile -t tools < <(sed -n 's/^needs-//p' <<<"$1")
  python3 -B tests/e2e/in_venv.py "${venv[@]}" -B -m tests.e2e.support.tools "${tools[@]}"
}

# run_tests PRESET CTEST_ARGUMENT...
# Runs the tests of a build tree in parallel: most of them wait for a server or a lease, not for the CPU. Up to ten failed tests are rerun
# one at a time, and reported as flaky if they then pass. There is no rerun with SYZYGY_TEST_RERUN=0, and never under a sanitizer: a race or
# a memory error is a bug even if it shows only once.
run_tests() {
  local preset=$1 log=build/$1/Testing/Temporary/LastTestsFailed.log failed
  shift
  install_tools "$(labels_of "$preset" "$@")"
  # The tests write no bytecode, and each of their hundreds of processes would compile the same modules again.
  python3 -m compileall -qq -x /fixtures/ client/python/syzygy_client tests/e2e tests/corpus >/dev/null || true
  scratch_in_memory
  rm -f "$log"
  GTEST_BRIEF=1 ctest --test-dir "build/$preset" --output-on-failure --parallel $((jobs * 3)) --no-tests=error \
    --output-junit "$PWD/build/$preset/results.xml" "$@" | without_passed && return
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

# build_and_test PRESET TARGET SECTION CTEST_ARGUMENT...: SECTION of packages.txt has the programs that the selected tests start.
build_and_test() {
  local preset=$1 target=$2 section=$3 labels began=$SECONDS
  shift 3
  install_packages build unit
  say "building"
  configure_with_tests "$preset"
  labels=$(labels_of "$preset" "$@")  # before the build starts to rewrite the lists of tests
  start_build build "$preset" "$target"
  install_packages run demo "$section"
  install_tools "$labels"
  finish_build
  echo "-- building and installing took $((SECONDS - began)) s"
  say "testing"
  run_tests "$preset" "$@"
}

# test_suite LABELS [REGEX]: runs the tests that have none of these labels.
test_suite() {
  local skipped=
  if [ -n "${SYZYGY_SKIP_UNAFFECTED:-}" ]; then
    install_packages build  # for Python and git
    skipped=$(python3 -B cmake/unaffected_tests.py "$passed_subjects" "$pending_subjects")
    echo "-- left out, because their subject is as released or as in a run that passed (tests/selection/subjects.toml): ${skipped:-none}"
  fi
  build_and_test dev test_programs test --label-exclude "^($1)\$" ${2:+--tests-regex "$2"} ${skipped:+--exclude-regex "^($skipped)\$"} \
    "${test_subset[@]}"
}

test_core() {
  local modules
  build_and_test "$1" core_test_programs core --label-regex '^core$'
  modules=$(ctest --test-dir "build/$1" --show-only --label-regex '^e2e$' --label-exclude "^(core|$slow_labels)\$" | sed -n 's/^Total Tests: //p')
  say "the core tests passed (tests/selection/core.cmake)"
  echo "Left out: $modules end-to-end modules, the simulations, the fuzz corpus and the other test programs. ./dev test --all runs them."
}

test_unit() {
  install_packages build unit
  say "building"
  build dev unit_test_programs
  say "testing"
  run_tests dev --label-regex '^unit$' ${1:+--tests-regex "$1"}
}

# ./dev test [unit | --all] [REGEX]
# The costly tests mostly wait, so --all takes less time than their checks would after the suite.
command_test() {
  export SYZYGY_SEED=${SYZYGY_SEED:-1}
  case ${1:-} in
    '')
      choose_toolchain build unit run demo core
      test_core "$(quickest_preset)"
      ;;
    unit) test_unit "${2:-}" ;;
    --all)
      test_suite "$slow_labels" "${2:-}"
      [ -z "${SYZYGY_SKIP_UNAFFECTED:-}" ] || [ -n "${2:-}" ] || cp -rT "$pending_subjects" "$passed_subjects"
      ;;
    *) test_suite "$slow_labels" "$1" ;;
  esac
}

command_costs() { python3 -B tests/selection/record_costs.py "${1:-build/dev/results.xml}" tests/selection/costs.txt; }
