#!/usr/bin/env bash
# ./dev install --prefix DIR: builds the release tarball and unpacks it below DIR, so that an installation from source is the same as a release.
set -euo pipefail
checkout=$(dirname "$(dirname "$(readlink -f "$0")")")

if [ $# != 2 ] || [ "$1" != --prefix ] || [ -z "$2" ]; then
  echo "usage: ./dev install --prefix DIR" >&2
  exit 2
fi
prefix=$(realpath --canonicalize-missing --no-symlinks -- "$2")

# Checked first, because the build takes minutes.
for directory in "$prefix"/{bin,libexec,share}; do
  mkdir -p "$directory" 2>/dev/null && [ -w "$directory" ] && continue
  cat >&2 <<END
error: cannot write to $directory
hint: choose a directory that you can write to, for example: ./dev install --prefix ~/.local
END
  exit 1
done

"$checkout/dev" package tarball

# A program must not run with the libraries of another version, so their directory is replaced whole, after it is unpacked.
staged=$(mktemp -d "$prefix/libexec/.syzygy.XXXXXX")
trap 'rm -rf "$staged"' EXIT
tar -xzf "$checkout/dist/syzygy-$("$checkout/dev" version)-linux-$(uname -m).tar.gz" -C "$staged" --strip-components=1
[ ! -e "$prefix/libexec/syzygy" ] || mv "$prefix/libexec/syzygy" "$staged/previous"
mv "$staged/libexec/syzygy" "$prefix/libexec/syzygy"
cp --recursive --remove-destination "$staged"/{bin,share} "$prefix"

echo "installed syzygy and syzygyd in $prefix/bin"
# shellcheck disable=SC2016  # $PATH is for the user's shell to expand
[[ :$PATH: == *":$prefix/bin:"* ]] || printf 'hint: add that directory to your PATH: export PATH=%q:$PATH\n' "$prefix/bin"
