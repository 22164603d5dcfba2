# The startup file of the shell that `labrys replay --until` opens. All other processes are stopped while it runs.
read -r rows columns
stty rows "$rows" columns "$columns" echo
PS1='guest:\w\$ '
export TERM=xterm

# Lists a node's processes, which are the processes in its network namespace.
pids() {
  local process
  for process in /proc/[0-9]*; do [ "$process/ns/net" -ef "/results/nodes/$1/sandbox/network" ] && echo "${process#/proc/}"; done
}
resume() { local node; for node; do kill -CONT $(pids "$node"); done; }
on() { nsenter --net="/results/nodes/$1/sandbox/network" "${@:2}"; }

cat << 'END'
The nodes are stopped, and the current faults are still active. n1 has the address 10.77.0.1, and so on.
  nodes/n1/stdout.log, stderr.log   the node's output so far
  nodes/n1/sandbox/data             its data directory
  pids n1                           list its processes
  resume n1                         resume its processes, so that it responds again
  on n1 COMMAND                     run a command in its network namespace
  exit                              shut down the virtual machine
END
