#!/bin/sh
# The command of the installed package. It starts bin.js.
#
# A local run continues in new namespaces. To start Node only there, and not before as well, saves 100 ms of processor
# time. Without Perl, or if namespaces are forbidden, bin.js runs here, and reports why. main.ts does the same
# for those who start bin.js themselves.
file=$(readlink -f "$0")
folder=${file%/*}
script=$folder/../../dist/harness/provision/local/namespace.pl

is_local_run() {
  case ${1-} in test | errors) ;; *) return 1 ;; esac
  for word; do
    case $word in --runtime* | --help* | -h) return 1 ;; esac
  done
  [ -e /proc/self/ns/net ] && [ -f "$script" ] && command -v perl > /dev/null
}

if is_local_run "$@"; then
  # The processes that started this one for the user, as in launchers.ts: npx and its shell.
  if [ -n "${npm_execpath-}" ]; then
    LABRYS_DIES_WITH=$PPID
    read -r _ name _ parent _ < "/proc/$PPID/stat"
    case $name in '('*sh')') LABRYS_DIES_WITH="$PPID $parent" ;; esac
    export LABRYS_DIES_WITH
  fi
  # By default V8 collects all garbage once the heap has 12 MB, which the code alone almost fills. That takes 25 ms.
  heap=--initial-old-space-size=64
  # By default it optimises a function after 400 calls, which costs a short run 30 ms more than it saves.
  calls=--invocation-count-for-maglev=5000
  # At full speed, that would cost 6 %.
  case "$* " in *"--rate"[\ =]"max "*) calls= ;; esac
  exec perl "$script" any $(($# + 2)) node "$folder/bin.js" "$@" node $heap $calls "$folder/bin.js" "$@"
fi
# The flags of nights/search.ts, where they save 7 % of the processor time.
case "$* " in "test "*"--runtime"[\ =]"sim "*) exec node --initial-old-space-size=256 --single-threaded-gc "$folder/bin.js" "$@" ;; esac
exec node "$folder/bin.js" "$@"
