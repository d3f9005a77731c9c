# shellcheck shell=bash
# The formatters and linters: ./dev format, and the checks that read the sources without running them. Sourced by ./dev.

clang_format() {
  find src client daemon tests \( -name '*.h' -o -name '*.cpp' \) -print0 | xargs -0 -P "$jobs" -n 64 clang-format-19 "$@"
}

command_format() {
  install_packages format
  clang_format -i
  in_venv -m ruff format
}

check_format() {
  install_packages format
  clang_format --dry-run --Werror
  in_venv -m ruff format --check
}

check_scripts() {
  install_packages format
  in_venv -m ruff check
  (cd client/python && ../../build/venv/bin/python -m mypy --cache-dir ../../build/mypy-client)  # its pyproject.toml has the settings
  in_venv -m mypy --strict --cache-dir build/mypy packaging cmake
  in_venv -m mypy --strict --cache-dir build/mypy --ignore-missing-imports client/wasm/python/syzygy_cli  # without wasmtime
  # The files in scripts/ share variables, so they are read as the one script that runs.
  cat dev scripts/*.sh | sed '/^# shellcheck shell=/d' >build/dev.sh
  build/venv/bin/shellcheck --severity warning build/dev.sh .ci/run demo/run demo/guide.bashrc packaging/*.sh packaging/deb/{post,pre}* deploy/helm/syzygy/files/* \
    tests/e2e/kubernetes/*.sh
  # So do the dashboard's files.
  local dashboard=src/coordinator/transport/http/dashboard job
  for job in $(sed -n 's/^foreach(job \(.*\))/\1/p' src/coordinator/transport/http/CMakeLists.txt); do cat "$dashboard/$job.js"; done >build/dashboard.js
  PATH=$PWD/build/venv/bin:$PATH npx --yes --silent oxlint@1.99.0 --config $dashboard/.oxlintrc.json --deny-warnings --no-ignore build/dashboard.js
  PATH=$PWD/build/venv/bin:$PATH npx --yes --silent oxlint@1.99.0 --config client/wasm/node/.oxlintrc.json --deny-warnings client/wasm/node
}

# run_tidy SCRIPT [ARGUMENT]: runs a Python script on the tree `tidy`, of which only the generated headers are built.
run_tidy() {
  install_packages build unit tidy
  build tidy generated
  python3 -B "$@" build/tidy "${XDG_CACHE_HOME:-$HOME/.cache}/syzygy/tidy"
}

check_tidy() {
  if [ -n "$sample" ]; then
    run_tidy scripts/tidy_sample.py tidy
  else
    run_tidy cmake/tidy.py
    run_tidy cmake/tidy_tests.py
  fi
}

check_tidy_changed() { run_tidy cmake/tidy_changes.py; }

check_gcc_changed() {
  install_packages build unit consumer
  build gcc-syntax generated
  python3 -B cmake/gcc_changes.py build/gcc-syntax "${XDG_CACHE_HOME:-$HOME/.cache}/syzygy/gcc"
}

check_analyzer() { if [ -n "$sample" ]; then run_tidy scripts/tidy_sample.py analyzer; else run_tidy cmake/analyzer.py; fi; }
