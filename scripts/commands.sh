# shellcheck shell=bash
# The short commands of ./dev. It runs command_NAME for `./dev NAME`; test, costs, check, format and install have files of their own.

command_demo() {
  local argument installed='' mode=()
  for argument in "$@"; do
    case $argument in
      --installed) installed=1 ;;
      --keep | --shell) mode=("$argument") ;;
      *) usage_error "unknown option $argument; usage: ./dev demo [--installed] [--keep | --shell]" ;;
    esac
  done
  if [ -n "$installed" ]; then demo_with_installed_programs "${mode[@]}"; else demo_from_source "${mode[@]}"; fi
}

demo_with_installed_programs() {
  local client daemon
  if ! client=$(PATH=$user_path command -v syzygy) || ! daemon=$(PATH=$user_path command -v syzygyd); then
    printf '%s\n' "error: --installed needs both syzygy and syzygyd on PATH" "hint: run ./dev demo to build them from source." >&2
    exit 1
  fi
  if ! { postgres_directory && type -P git python3; } >/dev/null; then
    choose_toolchain demo
    install_packages demo
  fi
  exec demo/run "$client" "$daemon" "$@"
}

demo_from_source() {
  local tree
  choose_toolchain build run demo
  tree=$(quickest_preset)
  install_packages build
  [ "$tree" = dev ] || [ -x build/quick/daemon/syzygyd ] || say "building the two programs, once: three to six minutes on two cores"
  start_build build_in_one_line "$tree" syzygy syzygyd
  install_packages run demo
  finish_build
  exec demo/run "$PWD/build/$tree/client/cli/syzygy" "$PWD/build/$tree/daemon/syzygyd" "$@"
}

command_kill_loop() {
  prepare_programs
  in_venv -m tests.e2e.kill_loop "$@"
}

command_sim() {
  install_packages build unit
  build dev sim
  if [ "${1:-}" = --long ]; then
    set -- --rounds 10000000 --state build/simulation.state --jobs "$jobs" "${@:2}"
  fi
  GLIBC_TUNABLES=glibc.malloc.tcache_count=1000 build/dev/tests/sim/sim "$@"
}

command_bench() {
  install_packages build run unit bench demo
  case ${1:-} in
    store | engine)  # Google Benchmark programs, which measure a component without processes or network
      build release "$1_bench"
      exec "build/release/tests/bench/$1_bench" "${@:2}"
      ;;
  esac
  build release syzygy syzygyd barrier_bench load_bench presence_bench stall_bench waiters_bench
  exec python3 tests/bench/run.py build/release "$@"
}

command_compare() {
  prepare_programs
  in_venv -m tests.e2e.support.tools migration-tools
  in_venv -m tests.compare.run
}

command_package() {
  local kind native=()
  [ $# -gt 0 ] || set -- tarball deb wheel wasm
  for kind in "$@"; do [ "$kind" = wasm ] || native+=("$kind"); done
  [ ${#native[@]} -eq $# ] || install_wasm_toolchain  # first, so that a missing micromamba does not cost a build
  [ ${#native[@]} -eq 0 ] || make_packages "${native[@]}"
  [ ${#native[@]} -eq $# ] || make_wasm_packages
}

command_build() {
  case ${1:-dev} in
    quick) install_packages build ;;
    package) install_packages build package ;;
    wasm) install_wasm_toolchain ;;
    asan | tsan | gcc) install_packages build unit check ;;
    *) install_packages build unit ;;
  esac
  build "${1:-dev}"
}

command_version() {
  [ $# -gt 0 ] || { sed -n 's/^project(syzygy VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt; return; }
  [[ $1 =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]] || usage_error "invalid version; use the form X.Y.Z, such as 1.2.3"
  sed -i "s/^\(project(syzygy VERSION \)[0-9.]*/\1$1/" CMakeLists.txt
  sed -i "s/^__version__ = .*/__version__ = \"$1\"/" client/python/syzygy_client/__init__.py
  grep -rlE 'syzygy:[0-9]' deploy | xargs sed -i "s/\bsyzygy:[0-9][0-9.]*/syzygy:$1/"
  sed -i -E "s/^(version|appVersion): .*/\1: $1/" deploy/helm/syzygy/Chart.yaml deploy/helm/syzygyd/Chart.yaml
  sed -i -E "s/\b(syzygyd?|syzygy[-_]cli)([-_])[0-9]+\.[0-9]+\.[0-9]+([-_.])/\1\2$1\3/g" README.md docs/install.md
}
