# shellcheck shell=bash
# Builds the trees under build/, one for each preset of CMakePresets.json. Sourced by ./dev.

jobs=$(nproc 2>/dev/null || echo 1)
build_pid=

# A tree remembers its compiler and libraries, so it starts again if they come from elsewhere.
configure() {
  [ ! -e "build/$1/CMakeCache.txt" ] || [ "$(cat "build/$1/toolchain" 2>/dev/null || echo apt)" = "$toolchain" ] || rm -rf "build/$1"
  [ ! -f "build/$1/build.ninja" ] || return 0
  cmake --preset "$1" --fresh >/dev/null
  echo "$toolchain" >"build/$1/toolchain"
}

# The preset `quick` has no tests until they are asked for. Adding them recompiles nothing.
configure_with_tests() {
  configure "$1"
  ! grep -q '^BUILD_TESTING:[A-Z]*=OFF' "build/$1/CMakeCache.txt" || cmake -S . -B "build/$1" -DBUILD_TESTING=ON >/dev/null
}

# The tree that the demo and the core tests share. build/dev follows an edit quickly, but build/quick compiles from nothing in half the time.
quickest_preset() { if [ "$toolchain" = apt ] && [ -e build/dev/build.ninja ]; then echo dev; else echo quick; fi; }

build() {
  local preset=$1
  shift
  configure "$preset"
  # With huge pages for its heap, the compiler runs about a tenth faster.
  GLIBC_TUNABLES=glibc.malloc.hugetlb=1 cmake --build "build/$preset" --parallel "$jobs" ${1:+--target "$@"}
}

# Like build, but prints only one line of progress, and any errors. A log gets a new line every 15 seconds.
build_in_one_line() {
  local line count due=0
  build "$@" 2>&1 | while IFS= read -r line; do
    if [[ $line =~ ^\[([0-9]+)/([0-9]+)\]\  ]]; then
      count="${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}"
      if [ -t 1 ]; then
        printf '\r   %s ' "$count"
      elif [ "$SECONDS" -ge "$due" ] && [ "${BASH_REMATCH[1]}" != 0 ]; then
        echo "   built $count"
        due=$((SECONDS + 15))
      fi
    else
      printf '%s\n' "$line"
    fi
  done
  [ ! -t 1 ] || printf '\r%20s\r' ''
}

# start_build COMMAND...: runs a build until finish_build, so that installations, which use one core, can run beside it. They stay in the
# foreground, where sudo can ask for a password.
start_build() {
  set -m  # a separate process group, which stop_build can end
  "$@" </dev/null &
  build_pid=$!
  set +m
}

finish_build() {
  wait "$build_pid"
  build_pid=
}

stop_build() { [ -z "$build_pid" ] || kill -- "-$build_pid" 2>/dev/null || true; }

# build_programs PRESET: builds syzygy and syzygyd, and exports their paths as the tests expect them.
build_programs() {
  build "$1" syzygy syzygyd
  export SYZYGY=$PWD/build/$1/client/cli/syzygy SYZYGYD=$PWD/build/$1/daemon/syzygyd
}

# Builds the release in dist/, always from Debian 13's libraries.
make_packages() {
  if [ "$(release)" = 'debian 13' ]; then
    install_packages build package
    packaging/build.sh "$@"
  else
    install_packages chroot
    packaging/chroot.sh "$@"
  fi
}
