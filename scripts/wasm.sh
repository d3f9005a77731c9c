# shellcheck shell=bash
# The WebAssembly build (client/wasm/README.md): its toolchain and its packages. Sourced by ./dev.

emscripten_version=4.0.9
binaryen_version=121  # Emscripten's package pins one that predates the final encoding of exceptions

wasm_tools=${XDG_CACHE_HOME:-$HOME/.cache}/syzygy/tools
emscripten_prefix=$wasm_tools/emscripten-$emscripten_version

# generate_sqlite DIRECTORY: writes sqlite3.c and sqlite3.h of this Debian's SQLite, which the native program links, to DIRECTORY.
generate_sqlite() {
  [ ! -e "$1/.complete" ] || return 0
  say "generating SQLite from Debian's source package"
  # shellcheck disable=SC1091
  unpack_debian_source "$(. /etc/os-release && echo "$VERSION_CODENAME")" sqlite3 "$1/unpacked"
  (cd "$1/unpacked/source" && ./configure --quiet --disable-tcl --enable-update-limit && make --silent sqlite3.c) >/dev/null
  mv "$1"/unpacked/source/sqlite3.{c,h} "$1"
  rm -rf "$1/unpacked"
  touch "$1/.complete"
}

# Exports what the preset `wasm` reads.
install_wasm_toolchain() {
  local binaryen=$wasm_tools/binaryen-$binaryen_version sqlite
  install_packages build wasm
  conda_install "$emscripten_prefix" "emscripten=$emscripten_version" clang=21.1.8 nodejs=26.10.0
  conda_install "$binaryen" "binaryen=$binaryen_version"
  sqlite=$wasm_tools/sqlite-$(dpkg-query --show --showformat '${Version}' libsqlite3-dev)
  generate_sqlite "$sqlite"
  export SYZYGY_EMSCRIPTEN=$emscripten_prefix/lib/emscripten-$emscripten_version SYZYGY_WASM_OPT=$binaryen/bin/wasm-opt SYZYGY_SQLITE_SOURCE=$sqlite
  # CMake would keep the paths of an earlier toolchain.
  local paths="$SYZYGY_EMSCRIPTEN $SYZYGY_WASM_OPT $SYZYGY_SQLITE_SOURCE"
  [ "$paths" = "$(cat build/wasm/tool-paths 2>/dev/null)" ] || rm -rf build/wasm
  mkdir -p build/wasm
  echo "$paths" >build/wasm/tool-paths
}

# Adds the npm package and the pure wheel to dist/. Call install_wasm_toolchain first.
make_wasm_packages() {
  say "building WebAssembly"
  build wasm
  python3 -B packaging/portable.py build/wasm dist
}
