# shellcheck shell=bash
# ./dev install. Sourced by ./dev.

command_install() {
  [ $# -gt 0 ] || set -- build unit
  [[ $1 == --prefix* ]] || { install_packages "$@"; return; }
  [ $# = 2 ] && [ "$1" = --prefix ] && [ -n "$2" ] || usage_error "usage: ./dev install --prefix DIR"
  local prefix
  prefix=$(cd "$OLDPWD" && realpath --canonicalize-missing --no-symlinks -- "$2")
  require_writable "$prefix"/{bin,libexec,share}  # first, because the build takes minutes
  choose_toolchain build run
  install_packages build run
  say "building the optimised programs"
  build_in_one_line install syzygy syzygyd
  install_programs build/install "$prefix"
  echo "installed syzygy and syzygyd in $prefix/bin"
  # shellcheck disable=SC2016  # $PATH is for the user's shell to expand
  [[ :$user_path: == *":$prefix/bin:"* ]] || printf 'hint: add that directory to your PATH: export PATH=%q:$PATH\n' "$prefix/bin"
}

require_writable() {
  local directory
  for directory in "$@"; do
    mkdir -p "$directory" 2>/dev/null && [ -w "$directory" ] && continue
    printf '%s\n' "error: cannot write to $directory" "hint: choose a directory that you can write to, for example: ./dev install --prefix ~/.local" >&2
    exit 1
  done
}

# libraries_of PROGRAM...: prints the shared objects that they load, except for glibc's, which must match the system's loader.
libraries_of() {
  ldd "$@" | sed -nE '/^\s*lib(c|m|dl|rt|pthread|resolv|util)\.so/d; /ld-linux/d; s/.* => (.*) \(0x.*/\1/p' | sort -u
}

# install_programs TREE PREFIX: the programs get copies of their libraries, so they need neither the checkout nor the build's packages.
install_programs() (
  local tree=$1 prefix=$2 component library
  staged=$(mktemp -d "$prefix/libexec/.syzygy.XXXXXX")
  trap 'rm -rf "$staged"' EXIT
  for component in client daemon; do cmake --install "$tree" --component $component --prefix "$staged" --strip >/dev/null; done
  mkdir -p "$staged"/{libraries,share}
  libraries_of "$tree"/{client/cli/syzygy,daemon/syzygyd} | while read -r library; do cp --force "$library" "$staged/libraries"; done
  # A program must not run with the libraries of another version, so their directory is replaced whole.
  [ ! -e "$prefix/libexec/syzygy" ] || mv "$prefix/libexec/syzygy" "$staged/previous"
  mv "$staged/libraries" "$prefix/libexec/syzygy"
  cp --recursive --remove-destination "$staged"/{bin,share} "$prefix"
)
