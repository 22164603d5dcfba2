#!/bin/bash
# Runs a second Linux system on this machine's kernel, with systemd and the newest Docker and Podman that Debian has. It
# has its own namespaces, so it does not disturb this machine's engine or packet filter.
#
#     machine.sh install STATE            Build the system's root file system in the directory STATE, unless it exists.
#     machine.sh boot STATE FROM:TO...    Run the system until stdin is closed, with each directory FROM mounted at TO.
#                                         Prints a process ID for `nsenter --all --target` when the system is ready.
#
# The system has an ordinary user called `dev`. It can reach only the name server and Debian's mirror. The script needs
# root privileges, mmdebstrap and slirp4netns.
set -euo pipefail
PATH=/usr/sbin:/usr/bin:/sbin:/bin
command=$1 state=$2 root=$2/root
shift 2
mirror() { apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep '/debian/$' | sed -n 1p; }

install() {
  [ ! -e "$state/installed" ] || return 0
  local packages=(libatomic1 systemd systemd-sysv dbus-user-session libpam-systemd ca-certificates iproute2 iptables nftables procps
    kmod docker.io docker-cli docker-buildx docker-compose rootlesskit slirp4netns uidmap podman crun netavark
    aardvark-dns passt catatonit)
  rm -rf --one-file-system "$root"
  mkdir -p "$state"
  unshare --mount mmdebstrap --quiet --variant=minbase --include="${packages[*]}" --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/locale/*' --aptopt='Acquire::Check-Valid-Until "false"' \
    sid "$root" "deb [trusted=yes] $(mirror) sid main"
  chroot "$root" useradd --create-home --uid 1000 dev
  write() { mkdir -p "$(dirname "$root$1")" && printf '%s\n' "${@:2}" > "$root$1"; }
  write /var/lib/systemd/linger/dev
  write /etc/resolv.conf 'nameserver 10.0.77.3'
  write /etc/hosts '127.0.0.1 localhost platforms'
  # New installations of Docker keep their images in containerd.
  write /etc/docker/daemon.json '{"features": {"containerd-snapshotter": true}}'
  write /etc/systemd/user/docker.service '[Service]' Type=notify NotifyAccess=all Delegate=yes KillMode=mixed \
    Environment=PATH=/usr/share/docker.io/contrib:/usr/sbin:/usr/bin \
    ExecStart=/usr/share/docker.io/contrib/dockerd-rootless.sh
  # Podman's default limits may be higher than ours, and we may have neither the right to raise them nor the controller
  # for the number of processes.
  local files processes
  files=$(ulimit -Hn) processes=$(ulimit -Hu | sed s/unlimited/-1/)
  write /etc/containers/containers.conf.d/limits.conf '[containers]' 'pids_limit = 0' \
    "default_ulimits = [\"nofile=$files:$files\", \"nproc=$processes:$processes\"]"
  # An engine is started only when it is tested. The masked units would change the kernel, which is shared.
  chroot "$root" systemctl -q disable {docker,containerd,podman,podman-restart}.service docker.socket podman-auto-update.timer
  chroot "$root" systemctl -q mask systemd-{sysctl,binfmt,modules-load,udevd,udev-trigger,pstore,random-seed}.service \
    {console-getty,getty@,getty-static}.service {apt-daily,apt-daily-upgrade,fstrim}.timer
  touch "$state/installed"
}

# Sets up the file systems and starts systemd. This function runs as the first process of the new namespaces.
init() {
  mount --bind "$root" "$root"
  cd "$root"
  for folder in run dev tmp; do mount -t tmpfs none $folder; done
  chmod 755 run dev
  mkdir -p dev/{pts,shm,net} run/{proc,sys,old}
  for share; do mkdir -p ".${share##*:}" && mount --bind "${share%:*}" ".${share##*:}"; done
  while read -r name major minor; do mknod -m 666 "dev/$name" c "$major" "$minor"; done <<'DEVICES'
null 1 3
zero 1 5
full 1 7
random 1 8
urandom 1 9
tty 5 0
fuse 10 229
net/tun 10 200
DEVICES
  mount -t devpts -o newinstance,ptmxmode=666,gid=5,mode=620 none dev/pts
  ln -s pts/ptmx dev/ptmx
  # The kernel's settings are read-only, except for those of the network namespace. A rootless engine can mount /proc
  # and /sys only if an instance exists on which nothing else is mounted, so /run has a second instance of each.
  for folder in . run; do mount -t proc none $folder/proc && mount -t sysfs none $folder/sys; done
  mount --bind proc/sys/net proc/sys/net
  mount --rbind proc/sys proc/sys
  mount -o remount,bind,ro proc/sys
  mount -t cgroup2 -o "$(findmnt -nft cgroup2 -o FS-OPTIONS)" none sys/fs/cgroup
  mount -o remount,bind,ro sys
  hostname platforms
  pivot_root . run/old
  hash -r
  umount -l /run/old
  mount --make-rshared /
  exec env -i container=other /usr/lib/systemd/systemd
}

boot() {
  exec 9> "$state/lock"
  flock --nonblock 9 || { echo "the system in $state is already running" >&2; exit 1; }
  # The system gets control groups inside ours, so that our limits still apply. Its containers have none of their own if
  # the kernel's controllers belong to version 1.
  groups=("$(findmnt -nft cgroup2 -o TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)/labrys-platforms-$$")
  for path in $(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup); do groups+=("/sys/fs/cgroup/memory$path/labrys-platforms-$$"); done
  mkdir "${groups[@]}"
  trap 'exit 143' INT TERM HUP
  trap halt EXIT
  (
    for group in "${groups[@]}"; do echo $BASHPID > "$group/cgroup.procs"; done
    exec setpriv --pdeathsig KILL setsid unshare --pid --fork --kill-child --mount --net --uts --ipc --cgroup "$0" init "$state" "$@"
  ) > "$state/log" 2>&1 < /dev/null &
  outer=$!
  until pid=$(pgrep -P $outer) && [ -S "/proc/$pid/root/run/dbus/system_bus_socket" ]; do
    kill -0 $outer 2> /dev/null || { cat "$state/log" >&2; exit 1; }
    sleep 0.1
  done
  local allowed
  allowed=$(getent ahostsv4 "$(mirror | cut -d/ -f3 | cut -d: -f1)" | cut -d' ' -f1 | sort -u | paste -sd,)
  inside nft "add table inet platforms; add chain inet platforms out { type filter hook postrouting priority 0; };
    add rule inet platforms out oifname tap0 meta nfproto ipv6 drop;
    add rule inet platforms out oifname tap0 ip daddr != { 10.0.77.3, $allowed } drop"
  setpriv --pdeathsig KILL setsid slirp4netns --cidr 10.0.77.0/24 --configure --disable-host-loopback "$pid" tap0 >> "$state/log" 2>&1 < /dev/null &
  network=$!
  inside systemctl is-system-running --wait >> "$state/log" || true
  echo "$pid"
  cat > /dev/null
}

inside() { nsenter --all --target "$pid" "$@" < /dev/null; }

halt() {
  set +e
  if [ -n "${pid:-}" ]; then
    inside systemctl exit
    timeout 30 tail --pid="$pid" --sleep-interval=0.1 -f /dev/null
  fi
  kill -9 ${pid:-} ${outer:-} ${network:-}
  wait
  # A control group can be removed only when the kernel has finished with its last process.
  for _ in {1..50}; do find "${groups[@]}" -depth -type d -exec rmdir {} + ; [ -e "${groups[0]}" ] || [ -e "${groups[-1]}" ] || break; sleep 0.1; done
} 2> /dev/null

case $command in
  install | init | boot) "$command" "$@" ;;
  *) echo "there is no command $command" >&2; exit 64 ;;
esac
