# shellcheck shell=bash
# Installs from conda-forge, below build/: the environment of environment.yml, and single programs that Debian lacks. Sourced by ./dev.

conda_program() { command -v micromamba || command -v mamba || command -v conda; }

# conda_install DIRECTORY PACKAGE...: installs them once.
conda_install() {
  local program
  [ ! -e "$1/.complete" ] || return 0
  program=$(conda_program) || cannot_run "micromamba, mamba or conda is needed to install ${*:2} from conda-forge; put one on PATH and rerun the command"
  rm -rf "$1"
  "$program" create --yes --quiet --prefix "$1" --override-channels --channel conda-forge "${@:2}" ||
    cannot_run "${program##*/} could not install ${*:2} from conda-forge"
  printf '%s\n' "${@:2}" >"$1/.complete"
}

# The three programs read an environment file with different commands, but take a list of packages alike.
environment_pins() { awk '$1 == "-" && $2 ~ /=/ {print $2}' environment.yml; }

has_environment() { [ "$(environment_pins)" = "$(cat build/conda/.complete 2>/dev/null)" ]; }

enter_environment() {
  local prefix=$PWD/build/conda pins
  if [ "$(uname -m)" != x86_64 ] || ! getconf GNU_LIBC_VERSION >/dev/null 2>&1; then
    refuse_system "the packages of environment.yml need x86-64 and glibc"
  fi
  if ! has_environment; then
    say "installing a compiler, libraries and servers from conda-forge: a download of 360 MB, and 1.8 GB in build/conda"
    rm -f "$prefix/.complete"
    mapfile -t pins < <(environment_pins)
    conda_install "$prefix" "${pins[@]}"
  fi
  toolchain="conda $(cksum <"$prefix/.complete")"
  export PATH=$prefix/bin:$PATH CMAKE_PREFIX_PATH=$prefix
  export SYZYGY_TEST_POSTGRES=${SYZYGY_TEST_POSTGRES:-$prefix/bin} SYZYGY_TEST_REDIS=${SYZYGY_TEST_REDIS:-$prefix/bin/redis-server}
  unset CONDA_PREFIX CFLAGS CXXFLAGS CPPFLAGS LDFLAGS PKG_CONFIG_PATH  # of another environment that the user has activated
}
