# shellcheck shell=bash
# The system that ./dev runs on: where its packages come from, and what to advise if it has no source. Sourced by ./dev.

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

# SYZYGY_OS_RELEASE names a file to read instead of /etc/os-release.
release() (
  # shellcheck disable=SC1090
  . "${SYZYGY_OS_RELEASE:-/etc/os-release}" 2>/dev/null && echo "${ID:-} ${VERSION_ID:-}"
)

# refuse_system SUMMARY [HINT...]: exits with these hints, and with the command that repeats this one in a container.
refuse_system() {
  [ -z "$reason_file" ] || echo "$1" >"$reason_file"
  echo "error: $1"
  printf 'hint: %s\n' "${@:2}" "to use a container, run:"
  echo "  $(container_command "${invocation[@]}")"
  exit 1
} >&2

# choose_toolchain SECTION...: for the commands that work without root. Where apt cannot provide these sections of packages.txt, the rest of the
# command uses environment.yml. A checkout that has that environment keeps using it, unless SYZYGY_TOOLCHAIN is apt.
toolchain=apt
choose_toolchain() {
  case ${SYZYGY_TOOLCHAIN:-} in
    apt) return ;;
    conda) ;;
    '') [ -e build/conda/.complete ] || ! apt_can_provide "$@" || return 0 ;;
    *) usage_error "SYZYGY_TOOLCHAIN must be apt or conda" ;;
  esac
  conda_program >/dev/null || has_environment || refuse_system "./dev needs packages from apt or conda-forge, and can use neither" \
    "to use apt, run the command as root or with sudo, on Debian 12 or 13 or Ubuntu 24.04." \
    "to use conda-forge, which needs no root, put micromamba, mamba or conda on PATH, and rerun the command."
  if [[ " $* " == *" demo "* && $(id -u) == 0 ]]; then
    refuse_system "PostgreSQL does not run as root" "to use conda-forge, clone the repository and run the command as an ordinary user."
  fi
  enter_environment
}

# install_packages SECTION...: installs what is missing of these sections of packages.txt. conda-forge's environment is installed whole.
install_packages() { [ "$toolchain" != apt ] || apt_install "$@"; }

in_venv() { python3 -B tests/e2e/in_venv.py build/venv -B "$@"; }
