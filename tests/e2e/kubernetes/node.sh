# shellcheck shell=bash
# node.sh DIRECTORY ADDRESS SERVICES: prepares the mounts and the network of a new sandbox for a kubelet. Only node.py may run it.
set -euo pipefail
cd "$1"
mount --make-rshared /
# All that containers write is in memory, and disappears with the sandbox.
for point in /run /var/lib /var/log; do mount -t tmpfs -o mode=755 tmpfs "$point"; done

# The kubelet needs the sysfs of its own network, and only reads the cgroups.
mkdir /run/cgroup
mount --rbind /sys/fs/cgroup /run/cgroup
mount --make-rprivate /run/cgroup
mount -t sysfs sysfs /sys
mount --rbind /run/cgroup /sys/fs/cgroup
for point in $(findmnt --list --noheadings --types cgroup,cgroup2 --output TARGET | sed -n 's|^/run/|/sys/fs/|p'); do
  mount -o remount,bind,ro "$point"
done

# The kubelet would set these for the whole host, so it gets plain files that already have its values.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 \
  kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run)
  echo "${setting#*=}" >"$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done

# There is no default route.
hostname node
ip link set lo up
ip link add node0 up type bridge
ip address add "$2/24" dev node0
ip route add "$3" dev node0
echo "nameserver $2" >/run/resolv.conf

for name in ip{,6}tables{,-save,-restore}; do ln -s ../runtime/usr/sbin/xtables-nft-multi "bin/$name"; done
mkdir -p /var/lib/volume/lost+found
