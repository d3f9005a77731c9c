#!/usr/bin/env bash
# chroot.sh [KIND...]: runs build.sh in a Debian 13 chroot. Run by ./dev package, on Debian 12.
#
# The chroot is ~/.cache/syzygy/debian-13. It is created once, from the host's Debian mirrors, and upgraded on every run, so that a release has
# the current security fixes. It sees the checkout as /src, build/debian-13 as /src/build, and the host's compiler cache. These mounts exist
# only in a private namespace, so the directory is always safe to delete. Only the setup runs as root; the build runs as the calling user.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
source packaging/debian.sh
cache=${XDG_CACHE_HOME:-$HOME/.cache}
root=$cache/syzygy/debian-13
compiler_cache=$(ccache --get-config cache_dir 2>/dev/null || echo "${CCACHE_DIR:-$cache/ccache}")

say() { printf '\n== %s\n' "$*"; }

require_privileges() {
  local detail
  detail=$(as_root unshare --mount --pid --fork --mount-proc true 2>&1) || fail \
    "error: cannot enter a chroot, which Debian 12 needs to build the packages from Debian 13's libraries" \
    "detail: ${detail#*: line *: }" \
    "hint: run the command as root or with sudo installed. In a container, add --privileged, or use Debian 13, which needs no chroot."
}

create() {
  say "creating a Debian 13 chroot in $root"
  as_root rm -rf --one-file-system "$root.new"
  bootstrap trixie "$root.new" --format=directory --variant=apt
  as_root mv "$root.new" "$root"
}

copy_network_settings() {
  local path sources
  sources=$(debian_sources trixie)
  for path in /etc/resolv.conf /etc/hosts /etc/pip.conf /etc/apt/mirrors /usr/local/share/ca-certificates /etc/ssl/certs/ca-certificates.crt; do
    [ ! -e $path ] || as_root cp --recursive --dereference --parents $path "$root"
  done
  as_root tee "$root/etc/apt/sources.list" >/dev/null <<<"$sources"
  apt_settings | as_root tee "$root/etc/apt/apt.conf.d/99mmdebstrap" >/dev/null
}

# enter UID:GID COMMAND...: runs the command in /src of the chroot.
enter() {
  local name variables=(PATH=/usr/sbin:/usr/bin HOME=/tmp LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive CCACHE_DIR=/ccache)
  for name in TERM SOURCE_DATE_EPOCH SYZYGY_COMMIT DEBFULLNAME DEBEMAIL CCACHE_MAXSIZE PIP_INDEX_URL {http,https,no}_proxy; do
    [ -z "${!name:-}" ] || variables+=("$name=${!name}")
  done
  # shellcheck disable=SC2016
  as_root unshare --mount --pid --fork --kill-child sh -ec '
    root=$1 checkout=$2 compiler_cache=$3 user=$4
    shift 4
    mkdir -p "$root/src" "$root/ccache"
    mount -t proc proc "$root/proc"
    mount --rbind /dev "$root/dev"
    mount --bind "$checkout" "$root/src"
    mount --bind "$checkout/build/debian-13" "$root/src/build"
    mount --bind "$compiler_cache" "$root/ccache"
    exec chroot --userspec="$user" "$root" env --ignore-environment --chdir=/src "$@"
  ' sh "$root" "$PWD" "$compiler_cache" "$1" "${variables[@]}" "${@:2}"
}

require_privileges
mkdir -p "${root%/*}" "$compiler_cache" build/debian-13
exec {lock}>"$root.lock"
flock --nonblock "$lock" || { say "waiting for another build that uses $root"; flock "$lock"; }

[ -d "$root" ] || create
copy_network_settings
enter 0:0 sh -ec 'apt-get update -qq; apt-get dist-upgrade -y -qq >/dev/null; ./dev install build package; apt-get clean'

# The history of a linked worktree is outside the checkout, where git in the chroot cannot read it.
if commit=$(git rev-parse --short=12 HEAD 2>/dev/null); then
  export SYZYGY_COMMIT=$commit
  SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
fi
enter "$(id -u):$(id -g)" packaging/build.sh "$@"
