# shellcheck shell=sh
# copy.sh DIRECTORY: copies the migrations and the project's configuration out of the application's image.
set -eu

# After a node's restart, the earlier copy is still there, and may be incomplete. The image may lack chmod and rm, so -f replaces read-only
# files. That fails in a read-only directory, but cp has completed such a directory before it set the mode, and -u leaves it alone.
copy_migrations() {
  if [ "$(echo /syzygy/migrations/*)" = '/syzygy/migrations/*' ]; then
    cp -r "$1/." /syzygy/migrations
  else
    cp -rf "$1/." /syzygy/migrations 2>/dev/null || cp -ruf "$1/." /syzygy/migrations
  fi
}

if ! copy_migrations "$1"; then
  echo "hint: syzygy.migrations.path is $1. It must exist in the image, and every user must be able to read its files and enter its parents." >&2
  exit 1
fi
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
