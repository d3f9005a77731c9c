#!/bin/sh
# service.sh TARGET: does with the installed unit what systemd would, in a system that has none: starts the daemon as its user, with its command line,
# lets three clusters meet there, reloads it, stops it. /etc/syzygy/syzygyd.toml names a port-file.
# $TRACER: a command to put before the daemon's, which must keep its process ID.
set -eu
unit=/usr/lib/systemd/system/syzygyd.service
value() { sed -n "s/^$1=//p" "$unit"; }
state=/var/lib/$(value StateDirectory)
install -d -o "$(value User)" -g "$(value Group)" -m "$(value StateDirectoryMode)" "$state"
rm -f "$state/ports"
# shellcheck disable=SC2046,SC2086
setpriv --reuid "$(value User)" --regid "$(value Group)" --init-groups --no-new-privs --bounding-set=-all ${TRACER:-} $(value ExecStart) 2>/tmp/service.log &
MAINPID=$!
fail() { echo "$1" >&2; cat /tmp/service.log >&2; exit 1; }
tries=0
until [ -s "$state/ports" ]; do
  tries=$((tries + 1))
  [ $tries -lt 300 ] && kill -0 $MAINPID || fail "it does not start"
  sleep 0.1
done
[ "$(cat /proc/$MAINPID/comm)" = syzygyd ] || fail "the main process is not syzygyd"
grpc=$(sed -n 's/^grpc=//p' "$state/ports")
before=$(syzygy status --daemon "$grpc")
TARGET=$1 sh "$(dirname "$0")/main_job.sh" "$grpc"
export MAINPID
eval "$(value ExecReload)"
syzygy status --daemon "$grpc" --target "$1" >/dev/null || fail "a reload ended it"
kill -TERM $MAINPID
wait $MAINPID || fail "asked to stop, it ended with $?"
echo "before: $before"
