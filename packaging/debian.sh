# shellcheck shell=bash
# Creates Debian systems from the host's own mirrors. Sourced by chroot.sh and tests/package/system.py.

fail() {
  printf '%s\n' "$@" >&2
  exit 1
}

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo --preserve-env=http_proxy,https_proxy,no_proxy "$@"; fi
}

# Prints the host's network sources of Debian's own packages, rewritten for the release with the code name $1.
rewritten_sources() {
  # shellcheck disable=SC2016
  apt-get indextargets --format '$(REPO_URI) $(CODENAME)' 'Origin: Debian' 'Identifier: Packages' 'Component: main' |
    sed -nE "/^(cdrom|file):/d; s/^(\S+) (bookworm|trixie)(-updates|-security)?\$/deb \1 $1\3 main/p" | sort -u
}

# debian_sources CODENAME: prints a sources.list for that release, or exits.
debian_sources() {
  local sources
  [ -n "$(rewritten_sources "$1")" ] || as_root apt-get update -qq >&2  # container images come without package lists
  sources=$(rewritten_sources "$1")
  grep -q " $1 main\$" <<<"$sources" || fail \
    "error: cannot find a mirror to install Debian $1 from" \
    "detail: apt has no network source for the component main of Debian 12 or 13." \
    "hint: add one in /etc/apt/sources.list.d, run apt-get update, and rerun this command."
  echo "$sources"
}

# Prints the host's settings for reaching those sources, such as a proxy.
apt_settings() {
  apt-config dump --no-empty Acquire | grep -E '^Acquire::(https?::|Check-|Retries|ForceIPv)' || true
}

# bootstrap CODENAME TARGET [OPTION...]: installs that release with mmdebstrap, which takes the options.
bootstrap() {
  local sources settings
  sources=$(debian_sources "$1")
  settings=$(apt_settings)
  as_root mmdebstrap --quiet --mode=root --include=ca-certificates --dpkgopt=force-unsafe-io ${settings:+--aptopt="$settings"} "${@:3}" \
    "$1" "$2" - <<<"$sources"
}
