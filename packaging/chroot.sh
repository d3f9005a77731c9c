#!/usr/bin/env bash
# chroot.sh [KIND...]: runs build.sh in a Debian 13 chroot. Run by ./dev package, on Debian 12.
#
# The chroot is ~/.cache/syzygy/debian-13. It is created once, from the host's Debian mirrors, and upgraded on every run, so that a release has
# the current security fixes. It sees the checkout as /src, build/debian-13 as /src/build, and the host's compiler cache. These mounts exist
# only in a private namespace, so the directory is always safe to delete. Only the setup runs as root; the build runs as the calling user.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
cache=${XDG_CACHE_HOME:-$HOME/.cache}
root=$cache/syzygy/debian-13
compiler_cache=$(ccache --get-config cache_dir 2>/dev/null || echo "${CCACHE_DIR:-$cache/ccache}")

say() { printf '\n== %s\n' "$*"; }

fail() {
  printf '%s\n' "$@" >&2
  exit 1
}

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo --preserve-env=http_proxy,https_proxy,no_proxy "$@"; fi
}

require_privileges() {
  local detail
  detail=$(as_root unshare --mount --pid --fork --mount-proc true 2>&1) || fail \
    "error: cannot enter a chroot, which Debian 12 needs to build the packages from Debian 13's libraries" \
    "detail: ${detail#*: line *: }" \
    "hint: run the command as root or with sudo installed. In a container, add --privileged, or use Debian 13, which needs no chroot."
}

# Prints the host's sources of Debian's own packages, rewritten for Debian 13.
debian_13_sources() {
  # shellcheck disable=SC2016
  apt-get indextargets --format '$(REPO_URI) $(CODENAME)' 'Origin: Debian' 'Identifier: Packages' 'Component: main' |
    sed -nE '/^(cdrom|file):/d; s/^(\S+) bookworm(-updates|-security)?$/deb \1 trixie\2 main/p' | sort -u
}

# Prints the host's settings for reaching those sources, such as a proxy.
apt_settings() {
  apt-config dump --no-empty Acquire | grep -E '^Acquire::(https?::|Check-|Retries|ForceIPv)' || true
}

create() {
  say "creating a Debian 13 chroot in $root"
  as_root rm -rf --one-file-system "$root.new"
  as_root mmdebstrap --quiet --mode=root --format=directory --variant=apt --include=ca-certificates --dpkgopt=force-unsafe-io \
    ${settings:+--aptopt="$settings"} trixie "$root.new" - <<<"$sources"
  as_root mv "$root.new" "$root"
}

copy_network_settings() {
  local path
  for path in /etc/resolv.conf /etc/hosts /etc/apt/mirrors /usr/local/share/ca-certificates /etc/ssl/certs/ca-certificates.crt; do
    [ ! -e $path ] || as_root cp --recursive --dereference --parents $path "$root"
  done
  as_root tee "$root/etc/apt/sources.list" >/dev/null <<<"$sources"
  as_root tee "$root/etc/apt/apt.conf.d/99mmdebstrap" >/dev/null <<<"$settings"
}

# enter UID:GID COMMAND...: runs the command in /src of the chroot.
enter() {
  local name variables=(PATH=/usr/sbin:/usr/bin HOME=/tmp LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive CCACHE_DIR=/ccache)
  for name in TERM SOURCE_DATE_EPOCH SYZYGY_COMMIT DEBFULLNAME DEBEMAIL CCACHE_MAXSIZE {http,https,no}_proxy; do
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

[ -n "$(debian_13_sources)" ] || as_root apt-get update -qq  # container images come without package lists
sources=$(debian_13_sources)
settings=$(apt_settings)
grep -q ' trixie main$' <<<"$sources" || fail \
  "error: cannot find a Debian mirror to install Debian 13 from" \
  "detail: apt has no network source for the component main of Debian 12 (bookworm)." \
  "hint: add one in /etc/apt/sources.list.d, run apt-get update, and rerun this command."

[ -d "$root" ] || create
copy_network_settings
enter 0:0 sh -ec 'apt-get update -qq; apt-get dist-upgrade -y -qq >/dev/null; ./dev install build package; apt-get clean'

# The history of a linked worktree is outside the checkout, where git in the chroot cannot read it.
if commit=$(git rev-parse --short=12 HEAD 2>/dev/null); then
  export SYZYGY_COMMIT=$commit
  SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
fi
enter "$(id -u):$(id -g)" packaging/build.sh "$@"
