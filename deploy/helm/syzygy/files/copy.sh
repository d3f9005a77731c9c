# shellcheck shell=sh
# copy.sh DIRECTORY: copies the migrations and the project's configuration out of the application's image.
set -eu
cp -r "$1/." /syzygy/migrations
migrations=$(cd "$1" && pwd)

# Copies the named files from the first directory that has any: the working directory, the migrations directory, or one of its parents.
copy_nearest() {
  directory=$PWD next=$migrations
  while :; do
    found=
    for name in "$@"; do
      [ -f "$directory/$name" ] || continue
      echo "using $directory/$name"
      cp -f "$directory/$name" /syzygy/config/
      found=1
    done
    [ -z "$found" ] && [ -n "$directory" ] || return 0
    directory=$next
    # No expansion with braces, which Flux would replace.
    case $next in /*/*) next=$(cd "$next/.." && pwd) ;; *) next= ;; esac
  done
}

copy_nearest syzygy.toml
copy_nearest flyway.conf flyway.toml flyway.user.toml
copy_nearest tern.conf
