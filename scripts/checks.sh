# shellcheck shell=bash
# The checks of ./dev check. Each is a row of this table and a function check_NAME, which installs and builds what it needs. A row is all
# that the nightly and release workflows need. SYZYGY_SEED is always set. Sourced by ./dev.
#
# The second column says on which versions of PostgreSQL the check runs: both the oldest and the newest, the newest, or (-) Debian's.
# A check marked `on request` runs only when it is named, because it is a part of another.
#
# For ./dev check --sample, a function chooses its size with `size FULL SMALL` or test_subset; one that does neither runs whole.
# It calls cannot_run if the machine lacks something that it needs.
oldest_postgres=15
newest_postgres=18
checks='
format        | -          | formatting of C++ and Python
scripts       | -          | linters and type checker for Python, shell and JavaScript
consumer      | -          | the C++ client as another project compiles it: with g++ and without a unity build (syntax only)
tidy          | -          | clang-tidy on every file
analyzer      | -          | the clang static analyzer
test          | -          | ./dev test --all without the next three checks, with a fresh seed
tools         | -          | the tests beside goose, golang-migrate, tern and the other tools that Go or npm installs
charts        | -          | the Helm charts, rendered and run as local processes
dashboard     | -          | the dashboard in Chromium
corpus        | -          | the migrations of public projects, with the release build or SYZYGY (SYZYGY_CORPUS, SYZYGY_CORPUS_CLONES)
answers       | -          | the exit codes, plans, findings and steps files of the last release against the new ones (SYZYGY_ANSWERS, SYZYGY_RELEASED)
no-skips      | newest     | the tests that start servers; a skipped test fails
upgrade       | -          | the clients and daemons of the last release beside the new ones, on each shared store, and its steps files
long          | -          | long random tests, planted bugs and every kill point
kill          | -          | daemons, clients and stores killed at random moments
sim           | -          | the simulation (SYZYGY_SIM_ROUNDS, 100000)
fleet         | -          | simulated weeks of releases against the release gate (SYZYGY_FLEET_WEEKS, 10000)
team          | -          | a team that releases with the jobs of deploy/ci, and follows every message (SYZYGY_TEAM_RELEASES, 200)
steps         | -          | teams with steps files among rebases, corrections, squashes, restores, kills and goose (SYZYGY_STEPS_TEAMS, 60)
tenants       | newest     | releases to tenants on two servers among kills, rollbacks and sign-ups, against a ledger (SYZYGY_TENANT_FLEETS, 20)
split         | both       | syzygy split against the original migration (SYZYGY_SPLIT_CASES, 5000)
pgbouncer     | both       | renames and type changes behind a PgBouncer that keeps prepared statements
advice        | newest     | each command, flag and marker that check and split print, followed to a release
drops         | newest     | generated releases that copy and drop, against a ledger of writes (SYZYGY_DROP_RELEASES, 1000)
backfill      | both       | backfills against the plain statement (SYZYGY_BACKFILL_CASES, 2000)
fills         | both       | each kind of fill beside writers that hold row locks, against a ledger (SYZYGY_FILL_ROWS, 20000)
restore       | both       | syzygy dropped restore after generated releases and killed appliers (SYZYGY_RESTORE_CASES, 1000)
undo          | both       | each way to overwrite or delete rows, and its restore, among writers and kills (SYZYGY_UNDO_ROUTES)
drift         | both       | syzygy drift against pg_dump (SYZYGY_DRIFT_CASES, 500)
rows          | both       | syzygy check --rows against the migration itself (SYZYGY_ROWS_CASES, 3000)
faults        | both       | every fault at every round trip between the applier and the database
formats       | both       | each migration format against its own tool (SYZYGY_FORMAT_CASES, 10)
capture       | both       | syzygy capture against Alembic, Rails, Knex and TypeORM themselves
frameworks    | -          | every recipe with running applications of real frameworks, with and without Syzygy (SYZYGY_FRAMEWORKS)
django        | -          | the Django client on Django 4.2, 5.2 and 6, with 1,000 generated releases on each
django-apps   | -          | upgrades of eleven Django packages and of Healthchecks, with both releases running (SYZYGY_CORPUS_CLONES)
django-tenants | -         | releases of a django-tenants project beside running code, with faults and sign-ups
django-undo   | -          | the restore of RunPython and ForEachRow beside writers, after a kill at every point
mysql         | -          | the quorum, gate and recovery of the Django client on MySQL and MariaDB
compare       | -          | the statements about other tools in docs/comparison.md and in the table of production conditions
fuzz          | -          | libFuzzer (SYZYGY_FUZZ_SECONDS for each of SYZYGY_FUZZ_TARGETS)
asan          | -          | the tests under AddressSanitizer and UndefinedBehaviorSanitizer
tsan          | -          | the tests under ThreadSanitizer
gcc           | -          | the build with g++, and the tests that need no server
quick         | -          | the build and the tests of a first ./dev demo and ./dev test
rootless      | -          | ./dev demo, test and install --prefix as a user who has only git and micromamba, in an empty system; needs root
kubernetes    | -          | releases and rollbacks with the Helm charts under a real kubelet, in three regions, against a ledger of writes
kubernetes-api | -         | the rollout check and upgrades of the charts on a real API server, in states that one node cannot produce
wasm          | -          | the npm package and the pure wheel against the native program (SYZYGY_WASM_CASES, 300; SYZYGY_CORPUS_CLONES)
package       | -          | each package and image in an empty system; needs root

tidy-changed  | on request         | part of tidy: the files that differ from the last release, or from SYZYGY_TIDY_BASE
gcc-changed   | on request         | part of gcc: the syntax of the same files
corpus-sample | on request         | part of corpus: eight projects that the seed chooses
frameworks-ci | on request         | part of frameworks: a rename and a drop with Rails, Hibernate and Django
claims        | newest, on request | part of no-skips: the predicted locks, scans and rewrites of statements and lint rules, against the server
verify        | newest, on request | part of no-skips: syzygy verify with real clients
'

install_test_packages() { install_packages build run unit test demo "$@"; }

# For tests that run outside CTest.
prepare_programs() {
  install_test_packages
  say "building"
  build_programs dev
  scratch_in_memory
}

check_test() { test_suite "$slow_labels|$costly_labels"; }

# run_labelled LABEL: end-to-end tests that the check `test` leaves out for the cost of their tools.
run_labelled() {
  prepare_programs
  run_tests dev --label-regex "^$1\$" --label-exclude "^($slow_labels)\$"
}

check_tools() { run_labelled needs-migration-tools; }

check_charts() { run_labelled needs-helm; }

check_dashboard() { run_labelled browser; }

# Builds syzygy, unless SYZYGY names a program.
prepare_corpus() {
  local preset
  preset=$(size release dev)
  install_packages run test demo
  if [ -z "${SYZYGY:-}" ]; then
    install_packages build unit
    build "$preset" syzygy
    export SYZYGY=$PWD/build/$preset/client/cli/syzygy
  fi
  scratch_in_memory
}

# run_corpus OPTION...: SYZYGY_CORPUS holds further arguments of tests/corpus, such as the names of projects.
run_corpus() {
  prepare_corpus
  # shellcheck disable=SC2086
  in_venv -m tests.corpus --jobs "$jobs" "$@" ${SYZYGY_CORPUS:-}
}

require_corpus() {
  [ -z "${SYZYGY_CORPUS_CLONES:-}" ] || return 0
  GIT_TERMINAL_PROMPT=0 timeout 30 git ls-remote https://github.com/healthchecks/healthchecks.git HEAD >/dev/null ||
    cannot_run "github.com is not reachable; set SYZYGY_CORPUS_CLONES to a directory of clones"
}

check_corpus() {
  [ -z "$sample" ] || require_corpus
  run_corpus ${sample:+--sample 2}
}

check_corpus_sample() { if [ -n "$sample" ]; then check_corpus; else run_corpus --sample 8; fi; }

# Puts syzygy, syzygyd and the Python package of the last release into build/released/COMMIT, unless they are there or SYZYGY_RELEASED names a program.
use_last_release() {
  local commit programs
  [ -z "${SYZYGY_RELEASED:-}" ] || return 0
  commit=$(sed -n 's/^released = "\(.*\)"/\1/p' tests/answers/explained.toml)
  programs=$PWD/build/released/$commit
  export SYZYGY_RELEASED=$programs/syzygy
  [ ! -d "$programs/python" ] || return 0
  git cat-file -e "$commit" 2>/dev/null || cannot_run "this clone lacks the last release, $commit; run git fetch --unshallow"
  install_packages build unit
  mkdir -p "$programs/tree"
  git archive "$commit" | tar -x -C "$programs/tree"
  (cd "$programs/tree" && build quick syzygy syzygyd)
  cp "$programs/tree/build/quick/client/cli/syzygy" "$programs/tree/build/quick/daemon/syzygyd" "$programs"
  mv "$programs/tree/client/python" "$programs"
  rm -rf "$programs/tree"
}

# With SYZYGY and SYZYGY_RELEASED, it compiles nothing. SYZYGY_ANSWERS holds further arguments of tests/answers.
check_answers() {
  prepare_corpus
  use_last_release
  # shellcheck disable=SC2086
  in_venv -m tests.answers --jobs "$jobs" ${SYZYGY_ANSWERS:-${sample:+golden}}
}

# A sample uses one store, and leaves out Django and the steps files.
check_upgrade() {
  local modules=(rollbacks tenants rolling steps_files)
  prepare_programs
  use_last_release
  [ -z "$sample" ] || modules=(rollbacks tenants rolling.OnPostgresql)
  in_venv -m unittest -v "${modules[@]/#/tests.e2e.upgrade.}"
}

# Every condition on which a test skips itself holds here. The exception is Django's version, for which check_django has the same rule.
check_no_skips() {
  local selection=(--label-exclude "^($slow_labels|unit|fuzz|cpu-bound)\$" "${test_subset[@]}")
  install_test_packages
  build long test_programs
  run_tests long "${selection[@]}"
}

check_claims() {
  install_test_packages
  build dev migration_truth_test migration_servers_test
  SYZYGY_TEST_RERUN=0 run_tests dev --label-regex '^claims$'
}

check_verify() {
  prepare_programs
  run_tests dev --label-regex '^verify$'
}

# Builds every target, so that the benchmarks keep compiling.
check_long() {
  install_test_packages
  build long
  [ -z "$sample" ] || export SYZYGY_WALK=${SYZYGY_WALK:-three parties, restart}  # one world of walk_test_long
  SYZYGY_LONG=1 SYZYGY_FIRST_SEED=$SYZYGY_SEED run_tests long --label-regex '^(long|planted)$' "${test_subset[@]}"
}

check_kill() { command_kill_loop --seed "$SYZYGY_SEED" ${sample:+--rounds 12}; }

check_sim() { command_sim --rounds "${SYZYGY_SIM_ROUNDS:-$(size 100000 2000)}" --from "$SYZYGY_SEED" --jobs "$jobs"; }

check_fleet() {
  install_packages build unit
  build dev fleet
  GLIBC_TUNABLES=glibc.malloc.tcache_count=1000 \
    build/dev/tests/sim/fleet/fleet --weeks "${SYZYGY_FLEET_WEEKS:-$(size 10000 100)}" --from "$SYZYGY_SEED" --jobs "$jobs"
}

check_team() {
  prepare_programs
  in_venv -m tests.e2e.team_year --releases "${SYZYGY_TEAM_RELEASES:-$(size 200 10)}" --seed "$SYZYGY_SEED"
  in_venv -m tests.e2e.team_year --flyway --releases "$((${SYZYGY_TEAM_RELEASES:-$(size 200 10)} / 4))" --seed "$SYZYGY_SEED"
}

check_steps() {
  install_packages tools
  prepare_programs
  in_venv -m tests.e2e.steps_oracle --teams "${SYZYGY_STEPS_TEAMS:-$(size 60 2)}" --seed "$SYZYGY_SEED"
}

check_tenants() {
  prepare_programs
  in_venv -m tests.e2e.tenant_oracle --fleets "${SYZYGY_TENANT_FLEETS:-$(size 20 1)}" --seed "$SYZYGY_SEED" ${sample:+--tenants 3}
}

check_split() {
  local cases=${SYZYGY_SPLIT_CASES:-$(size 5000 150)}
  prepare_programs
  in_venv -m tests.e2e.split_oracle --cases "$cases" --seed "$SYZYGY_SEED" --jobs "$jobs"
  in_venv -m tests.e2e.split_oracle.moves --cases $((cases / 5)) --seed "$SYZYGY_SEED"
  in_venv -m tests.e2e.split_oracle.keys --cases $((cases / 10)) --seed "$SYZYGY_SEED"
  in_venv -m tests.e2e.split_oracle.patterns --cases $((cases / 5)) --seed "$SYZYGY_SEED"
  in_venv -m tests.e2e.split_oracle.catalog --cases $((cases / 5)) --seed "$SYZYGY_SEED"
  in_venv -m tests.e2e.split_oracle.between --cases $((cases / 5)) --seed "$SYZYGY_SEED"
  in_venv -m tests.e2e.split_oracle.control --cases $((cases / 10)) --seed "$SYZYGY_SEED"
}

# build_pgbouncer DIRECTORY: builds the source package of Debian 13 there, once.
build_pgbouncer() {
  [ ! -x "$1/pgbouncer" ] || return 0
  install_packages pgbouncer
  say "building PgBouncer from Debian 13's source package"
  unpack_debian_source trixie pgbouncer "$1"
  (cd "$1/source" && ./configure --quiet --without-cares --without-openssl CFLAGS=-O0 && make --silent -j "$jobs" pgbouncer)
  cp "$1/source/pgbouncer" "$1"
}

# Prepared statements need PgBouncer 1.21, and Debian 12 has 1.18. SYZYGY_TEST_PGBOUNCER names a program of your own.
check_pgbouncer() {
  prepare_programs
  if [ -z "${SYZYGY_TEST_PGBOUNCER:-}" ] && [ "$(release)" = 'debian 12' ]; then
    build_pgbouncer "$PWD/build/pgbouncer"
    export SYZYGY_TEST_PGBOUNCER=$PWD/build/pgbouncer/pgbouncer
  fi
  in_venv -m unittest -v tests.e2e.pgbouncer.test_prepared_statements
}

check_advice() {
  prepare_programs
  in_venv -m tests.e2e.advice_oracle ${sample:+drop-column}
}

check_drops() {
  prepare_programs
  in_venv -m tests.e2e.drop_oracle --releases "${SYZYGY_DROP_RELEASES:-$(size 1000 50)}" --seed "$SYZYGY_SEED"
}

check_backfill() {
  prepare_programs
  in_venv -m tests.e2e.backfill_oracle --cases "${SYZYGY_BACKFILL_CASES:-$(size 2000 30)}" --seed "$SYZYGY_SEED"
}

check_fills() {
  prepare_programs
  in_venv -m tests.e2e.fill_oracle --rows "${SYZYGY_FILL_ROWS:-$(size 20000 2000)}" --seed "$SYZYGY_SEED" ${sample:+--tables integer}
}

check_restore() {
  prepare_programs
  in_venv -m tests.e2e.restore_oracle --cases "${SYZYGY_RESTORE_CASES:-$(size 1000 24)}" --seed "$SYZYGY_SEED" --jobs $((jobs * 2))
}

check_undo() {
  prepare_programs
  SYZYGY_UNDO_ROUTES=${SYZYGY_UNDO_ROUTES:-$(size . 'partition|cascade')} in_venv -m unittest -v tests.e2e.dropped.test_undo{,_moves,_oracle,_recovery,_sources,_triggers}
}

check_drift() {
  prepare_programs
  SYZYGY_DRIFT_CASES=${SYZYGY_DRIFT_CASES:-$(size 500 40)} in_venv -m unittest -v tests.e2e.schema.test_{drift_oracle,drift,schema_file,down,temporary_server}
}

check_rows() {
  prepare_programs
  SYZYGY_ROWS_CASES=${SYZYGY_ROWS_CASES:-$(size 3000 40)} in_venv -m unittest -v tests.e2e.schema.test_{rows_oracle,rows}
}

# The cases mostly wait for leases and timeouts.
check_faults() {
  prepare_programs
  in_venv -m tests.e2e.fault_oracle --seed "$SYZYGY_SEED" --jobs $((jobs * 16)) ${sample:+--sample 32}
}

check_formats() {
  install_packages java tools
  prepare_programs
  SYZYGY_FORMATS=${SYZYGY_FORMATS:-all} SYZYGY_FORMAT_CASES=${SYZYGY_FORMAT_CASES:-$(size 10 1)} in_venv -m unittest -v \
    tests.e2e.formats.test_oracle tests.e2e.formats.test_steps
}

check_capture() {
  install_packages rails
  prepare_programs
  [ -n "$sample" ] || use_last_release
  SYZYGY_CAPTURE_TOOLS=${SYZYGY_CAPTURE_TOOLS:-all} in_venv -m unittest -v tests.e2e.capture.test_oracle tests.e2e.capture.test_alembic \
    tests.e2e.capture.hold tests.e2e.rails.test_project
}

run_frameworks() {
  install_packages java rails
  prepare_programs
  in_venv -m tests.frameworks --seed "$SYZYGY_SEED" "$@"
}

# SYZYGY_FRAMEWORKS holds further arguments of tests/frameworks, such as the names of frameworks.
check_frameworks() {
  # shellcheck disable=SC2086
  run_frameworks ${SYZYGY_FRAMEWORKS:-} ${sample:+--only syzygy --changes drop}
}

check_frameworks_ci() { run_frameworks rails hibernate django --only syzygy --changes rename drop --jobs 3; }

# Django 6 needs Python 3.12, which Debian 12 lacks. SYZYGY_TEST_PYTHON names one to use instead of conda-forge's.
check_django() {
  local python=${SYZYGY_TEST_PYTHON:-python3}
  prepare_programs
  if ! "$python" -c 'import sys; sys.exit(sys.version_info < (3, 12))'; then
    conda_install "$PWD/build/python" python=3.12
    python=$PWD/build/python/bin/python3
  fi
  SYZYGY_RELEASES=${SYZYGY_RELEASES:-$(size 1000 25)} SYZYGY_PAIRS=${SYZYGY_PAIRS:-200} \
    "$python" -B -m tests.e2e.django.versions --jobs $((jobs * 2)) build/django ${sample:+test_releases test_stages}
}

check_django_apps() {
  prepare_programs
  in_venv -m unittest -v tests.e2e.django_packages.test_upgrades ${sample:+-k test_axes -k test_taggit}
}

check_django_tenants() {
  prepare_programs
  SYZYGY_TENANT_RELEASES=$(size 3 1) SYZYGY_TEST_TENANTS=$(size 12 2) in_venv -m unittest -v tests.e2e.django.test_tenants_oracle \
    tests.e2e.django_packages.test_tenants
}

check_django_undo() {
  prepare_programs
  SYZYGY_KILL_STRIDE=$(size 1 17) in_venv -m unittest -v tests.e2e.django.test_changed_oracle
}

check_mysql() {
  install_packages mysql
  prepare_programs
  in_venv -m unittest -v tests.e2e.mysql.test_rounds
}

check_compare() {
  command_compare
  SYZYGY_PLAIN_TOOLS=1 run_tests dev --tests-regex '^e2e_appliers_'
}

check_fuzz() {
  install_packages build run unit check
  build "$(preset_for asan)" fuzzers
  # shellcheck disable=SC2086
  SYZYGY_FUZZ_SECONDS=${SYZYGY_FUZZ_SECONDS:-$(size 8 1)} python3 tests/fuzz/run.py "build/$(preset_for asan)" ${SYZYGY_FUZZ_TARGETS:-}
}

# test_variant PRESET LABELS: builds that tree, and runs the tests that have none of these labels. A sample chooses among the core tests.
test_variant() {
  install_test_packages check
  build "$(preset_for "$1")" ${sample:+core_test_programs}
  run_tests "$(preset_for "$1")" --label-exclude "^($slow_labels|cpu-bound|$2)\$" ${sample:+--label-regex '^core$'} "${test_subset[@]}"
}

# run_sanitized PRESET [LABEL]: LABEL marks further tests to leave out.
run_sanitized() {
  SYZYGY_TEST_MEMORY=4 ASAN_OPTIONS=detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1 \
    LSAN_OPTIONS="suppressions=$PWD/tests/lsan.supp:print_suppressions=0" \
    TSAN_OPTIONS="suppressions=$PWD/tests/tsan.supp:ignore_noninstrumented_modules=1:halt_on_error=1" \
    test_variant "$1" "browser|django|no-sanitizer${2:+|$2}"
}

check_asan() {
  SYZYGY_TEST_SLOWNESS=2 run_sanitized asan
  [ -z "$sample" ] || return 0
  # Fifty worlds of the simulation, instead of the thousands for which a sanitizer would need ten minutes.
  seq "$SYZYGY_SEED" $((SYZYGY_SEED + 49)) |
    xargs -P "$jobs" -n 1 sh -c 'output=$(build/asan/tests/sim/sim --seed "$0" 2>&1) || { printf "%s\n" "$output"; exit 1; }'
}

check_tsan() { SYZYGY_TEST_SLOWNESS=5 run_sanitized tsan no-tsan; }

check_gcc() { test_variant gcc 'servers?|python'; }

check_consumer() {
  install_packages build consumer
  python3 -B tests/package/consumer/syntax.py build/consumer "$jobs"
}

check_quick() {
  install_packages build
  build quick syzygy syzygyd
  test_core quick
}

# SYZYGY_TEST_KUBERNETES names a directory with the programs of Kubernetes, etcd, coredns and helm to use instead of conda-forge's.
install_kubernetes() {
  local version=1.34.3
  [ -z "${SYZYGY_TEST_KUBERNETES:-}" ] || return 0
  conda_install "$PWD/build/cluster-$version" kubernetes-{server,node,client}=$version kubernetes-helm=4.2.0 etcd=3.4.16 coredns=1.8.4
  export SYZYGY_TEST_KUBERNETES=$PWD/build/cluster-$version/bin
}

check_kubernetes() {
  local obstacle
  install_packages cluster demo
  obstacle=$(python3 -B -m tests.e2e.kubernetes.sandbox) || cannot_run "$obstacle"
  install_kubernetes
  export SYZYGY_TEST_RUNTIME=$PWD/build/container-runtime
  unpack_packages runtime "$SYZYGY_TEST_RUNTIME"
  prepare_programs
  in_venv -m unittest -v tests.e2e.kubernetes.test_kubelet
}

check_kubernetes_api() {
  install_kubernetes
  prepare_programs
  in_venv -m unittest -v tests.e2e.kubernetes.test_cluster
}

# SYZYGY_WASM_OPTIONS holds further arguments of tests/wasm.
check_wasm() {
  install_wasm_toolchain
  make_wasm_packages
  prepare_programs
  # shellcheck disable=SC2086
  in_venv -m tests.wasm --cases "${SYZYGY_WASM_CASES:-$(size 300 20)}" --jobs "$jobs" --record build/wasm/native-results.json \
    ${sample:+--projects 0 --only scenarios tests} ${SYZYGY_WASM_OPTIONS:-}
}

prepare_empty_systems() {
  [ "$(id -u)" = 0 ] || cannot_run "the empty systems need root; rerun the command as root"
  unshare --mount true || cannot_run "the empty systems need a mount namespace; in a container, add --privileged"
  install_packages build demo systems
}

check_rootless() {
  command -v micromamba >/dev/null || cannot_run "micromamba is needed; put it on PATH and rerun the command"
  prepare_empty_systems
  python3 -B -m unittest tests.package.rootless
}

check_package() {
  prepare_empty_systems
  make_packages tarball deb wheel image
  SYZYGY_PACKAGE_SAMPLE=$sample python3 -B -m tests.package
}
