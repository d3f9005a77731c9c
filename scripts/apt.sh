# shellcheck shell=bash
# Installs the sections of packages.txt with apt. Sourced by ./dev.

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

can_become_root() {
  [ "$(id -u)" != 0 ] || return 0
  command -v sudo >/dev/null || return
  ! sudo -n true 2>/dev/null || return 0
  [ -t 0 ] && sudo -v -p "Password of %p, to install packages with apt (Ctrl-D declines): "
}

privileged() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }

apt_is_updated=
update_apt() { [ -n "$apt_is_updated" ] || { privileged apt-get update -qq && apt_is_updated=1; }; }

# missing_packages SECTION...: prints the lines of these sections of which no name is installed.
missing_packages() {
  dpkg-query -W -f '${Package} ${db:Status-Status}\n' | awk -v want=" $* " '
    FILENAME != "packages.txt" {installed[$1] += $2 == "installed"; next}
    /^\[/ {section = substr($0, 2, length($0) - 2)}
    /^[a-z0-9]/ && index(want, " " section " ") && !seen[$0]++ {
      for (i = 1; i <= NF; ++i) if (installed[$i]) next
      print
    }' - packages.txt
}

# offered_names LINES: prints the first name of each line that apt offers. Fails if a line has none.
offered_names() {
  local offered
  # shellcheck disable=SC2086  # one argument for each name
  offered=$(LC_ALL=C apt-cache -o APT::Cmd::Pattern-Only=true policy ${1//|/} |
    awk '/^[^ ]/ {name = substr($1, 1, length($1) - 1)} $1 == "Candidate:" && $2 != "(none)" {printf " %s ", name}')
  awk -v offered="$offered" '
    {
      for (i = 1; i <= NF; ++i) if (index(offered, " " $i " ")) {print $i; next}
      print "dev: apt does not offer " $0 | "cat >&2"
      failed = 1
    }
    END {exit failed}' <<<"$1"
}

apt_can_provide() {
  local missing
  has_apt || return
  missing=$(missing_packages "$@")
  [ -n "$missing" ] || return 0
  can_become_root || return
  update_apt || return 0  # a fault of the network, which apt_install reports
  offered_names "$missing" >/dev/null
}

apt_install() {
  local section missing names alternative="./dev demo, ./dev test and ./dev install --prefix need neither apt nor root."
  for section in "$@"; do
    grep -qxF "[$section]" packages.txt || usage_error "packages.txt has no section [$section]"
  done
  has_apt || refuse_system "this command installs packages with apt, which this system lacks" "$alternative"
  missing=$(missing_packages "$@")
  [ -n "$missing" ] || return 0
  can_become_root || refuse_system "root or sudo is needed to install ${missing//$'\n'/, }" "$alternative"
  update_apt || cannot_run "apt-get update failed, so these packages are missing: ${missing//$'\n'/, }"
  names=$(offered_names "$missing") || refuse_system "apt does not offer every package that this command needs" "$alternative"
  say "installing $(wc -l <<<"$names") packages: ${names//$'\n'/ }"
  # Debian would start a cluster of its own on the default port; the tests and the demo bring theirs.
  if [ ! -e /etc/postgresql-common/createcluster.conf ]; then
    privileged mkdir -p /etc/postgresql-common
    echo 'create_main_cluster = false' | privileged tee /etc/postgresql-common/createcluster.conf >/dev/null
  fi
  # shellcheck disable=SC2086  # one argument for each name
  privileged env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $names >/dev/null ||
    cannot_run "apt-get could not install these packages: ${names//$'\n'/ }"
}

# unpack_packages SECTION DIRECTORY: unpacks that section of packages.txt there, once, without its dependencies. It installs nothing.
unpack_packages() {
  local names package
  names=$(awk -v want="[$1]" '/^\[/ {section = $0} /^[a-z0-9]/ && section == want' packages.txt)
  [ "$(release) $names" != "$(cat "$2/.complete" 2>/dev/null)" ] || return 0
  say "unpacking ${names//$'\n'/ }"
  rm -rf "$2"
  mkdir -p "$2"
  ! can_become_root || update_apt || true  # the lists that apt has may be enough
  # shellcheck disable=SC2086  # one argument for each name
  (cd "$2" && apt-get download -qq -o "APT::Sandbox::User=$(id -un)" $names) ||
    cannot_run "apt-get could not download ${names//$'\n'/, }; run apt-get update and rerun the command"
  for package in "$2"/*.deb; do dpkg-deb --extract "$package" "$2" && rm "$package"; done
  echo "$(release) $names" >"$2/.complete"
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
