# shellcheck shell=bash
# The system that ./dev runs on: whether it is supported, and the programs that are installed on it. Sourced by ./dev.

say() { printf '\n== %s\n' "$*"; }

die() {
  echo "dev: $1" >&2
  exit "${2:-1}"
}

usage_error() { die "$1" 2; }

# cannot_run REASON: exits because this machine lacks something. ./dev check then reports the check as not run, with this reason.
reason_file=
cannot_run() {
  [ -z "$reason_file" ] || echo "$1" >"$reason_file"
  die "$1"
}

# Prints the command that runs ./dev with these arguments in a Debian container.
container_command() {
  [[ "$*" != 'install --prefix'* ]] || set -- package tarball  # a prefix inside the container would be lost
  local engine=docker image=debian:12 argument arguments=()
  [ "$1" != package ] || image=debian:13  # Debian 12 would need privileges for a chroot
  command -v docker >/dev/null || ! command -v podman >/dev/null || engine=podman
  local options=(--rm --init --tmpfs "/dev/shm:exec,size=8g")  # for scratch_in_memory
  [ ! -t 0 ] || options+=(-it)
  [ "$1" != check ] || options+=(--privileged)  # some checks mount file systems
  for argument in "$@"; do
    [ "$argument" != --keep ] || options+=(--network host)  # the demo's dashboard listens on the loopback interface
    [ "$argument" = --installed ] || arguments+=("$argument")  # the container has no installed programs
  done
  # The checkout belongs to another user than the container's root: SELinux and git would both refuse to read it.
  options+=(--security-opt label=disable -e GIT_CONFIG_COUNT=1 -e GIT_CONFIG_KEY_0=safe.directory -e GIT_CONFIG_VALUE_0=/src)
  printf '%q ' "$engine" run "${options[@]}" -v "$PWD:/src" -v syzygy-cache:/root/.cache -w /src "$image" ./dev "${arguments[@]}" |
    sed 's/ $//'
}

# Sets `release` to "debian 12" or "debian 13", or exits. SYZYGY_OS_RELEASE names a file to read instead of /etc/os-release.
require_supported_system() {
  local file=${SYZYGY_OS_RELEASE:-/etc/os-release} name
  name=$(uname -s)
  if [ -r "$file" ]; then
    # shellcheck disable=SC1090
    release=$(. "$file" && echo "${ID:-} ${VERSION_ID:-}")
    case $release in 'debian 12' | 'debian 13') return ;; esac
    # shellcheck disable=SC1090
    name=$(. "$file" && echo "${PRETTY_NAME:-$name}")
  fi
  cat >&2 <<EOF
error: ./dev supports Debian 12 and 13, but this system is $name
detail: ./dev installs Debian packages by name. Nothing was changed.
hint: run the command in a container:
  $(container_command "$@")
EOF
  exit 1
}

# The packages of these sections, as this Debian calls them (the section `debian 13` has its other names).
packages() {
  awk -v want=" $* " -v release="$release" '
    /^\[/ {section = substr($0, 2, length($0) - 2); next}
    !/^[a-z0-9]/ {next}
    section == release {here[$1] = $2}
    index(want, " " section " ") && !seen[$1]++ {found[++count] = $1}
    END {for (i = 1; i <= count; ++i) print (found[i] in here) ? here[found[i]] : found[i]}' packages.txt
}

# install_packages SECTION...: installs what is missing of these sections of packages.txt.
install_packages() {
  local section wanted missing=()
  for section in "$@"; do
    grep -qxF "[$section]" packages.txt || usage_error "packages.txt has no section [$section]"
  done
  mapfile -t wanted < <(packages "$@")
  local have
  have=$(dpkg-query -W -f '${Package} ${db:Status-Status}\n' "${wanted[@]}" 2>/dev/null | awk '$2 == "installed" {print $1}') || true
  local package
  for package in "${wanted[@]}"; do grep -qx -- "$package" <<<"$have" || missing+=("$package"); done
  [ ${#missing[@]} -eq 0 ] && return
  say "installing ${#missing[@]} packages: ${missing[*]}"
  local root=()
  if [ "$(id -u)" != 0 ]; then
    command -v sudo >/dev/null || cannot_run "sudo was not found; rerun as root to install the missing packages: ${missing[*]}"
    root=(sudo)
  fi
  "${root[@]}" apt-get update -qq || cannot_run "apt-get update failed, so these packages are missing: ${missing[*]}"
  # Debian would start a cluster of its own on the default port; the tests and the demo bring theirs.
  if [ ! -e /etc/postgresql-common/createcluster.conf ]; then
    "${root[@]}" mkdir -p /etc/postgresql-common
    echo 'create_main_cluster = false' | "${root[@]}" tee /etc/postgresql-common/createcluster.conf >/dev/null
  fi
  "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null ||
    cannot_run "apt-get could not install these packages: ${missing[*]}"
}

# unpack_debian_source CODENAME PACKAGE DIRECTORY: unpacks a source package, with Debian's patches, as DIRECTORY/source. apt verifies it with
# Debian's keys.
unpack_debian_source() {
  rm -rf "$3"
  mkdir -p "$3/lists/partial"
  (source packaging/debian.sh && debian_sources "$1") |
    sed -n "s|^deb \(.* $1 main\)\$|deb-src [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] \1|p" >"$3/sources.list"
  local apt=(apt-get -qq -o "Dir::Etc::SourceList=$3/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$3/lists"
    -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=)
  "${apt[@]}" update || cannot_run "apt-get could not list the source packages of Debian $1"
  (cd "$3" && "${apt[@]}" source --download-only "$2" && dpkg-source --no-check --extract ./*.dsc source >/dev/null)
}

# conda_install DIRECTORY PACKAGE...: installs, once, programs that Debian lacks.
conda_install() {
  [ ! -e "$1/.complete" ] || return 0
  command -v micromamba >/dev/null || cannot_run "micromamba is needed to install ${*:2} from conda-forge; install it and rerun the command"
  rm -rf "$1"
  micromamba create --yes --quiet --prefix "$1" --channel conda-forge "${@:2}" || cannot_run "micromamba could not install ${*:2} from conda-forge"
  touch "$1/.complete"
}

in_venv() { python3 -B tests/e2e/in_venv.py build/venv -B "$@"; }
