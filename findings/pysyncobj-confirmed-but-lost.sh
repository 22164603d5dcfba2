#!/usr/bin/env bash
# PySyncObj 0.3.11 replicates objects with Raft. In this script, the leader of three nodes accepts a write and is paused
# before it can replicate the write. The other two nodes elect a new leader and commit different writes. When the former
# leader resumes, it should report that its write was discarded, and it does so if it can catch up from the log.
# However, if it needs a snapshot that takes more than one read from the socket, it reports success, although no node
# keeps the write. Each part of a snapshot carries the new leader's commit index, and the receiver applies its own
# entries up to that index without checking that they match the leader's. All timeouts and sizes have their defaults.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
apt-get -o APT::Sandbox::User=root download -qq python3-pysyncobj=0.3.11-1 || exit 2
dpkg -x ./*.deb .
cat > nodes.py << 'PYTHON'
import os, sys, time
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

outcomes = {FAIL_REASON.SUCCESS: 'success', FAIL_REASON.DISCARDED: 'discarded'}

# The nodes communicate over TCP, but each one works only when we call doTick. To pause a node, we leave it out.
def run_until(nodes, condition):
    deadline = time.monotonic() + 40
    while not condition():
        if time.monotonic() > deadline:
            print('The cluster did not reach the expected state.', file=sys.stderr)
            sys.exit(2)
        for node in nodes:
            node.doTick()
        time.sleep(0.01)

def run_for(nodes, seconds):
    end = time.monotonic() + seconds
    run_until(nodes, lambda: time.monotonic() > end)

def leader_of(nodes):
    def leaders():
        return [node for node in nodes if all(other.getStatus()['leader'] == node.selfNode for other in nodes)]
    run_until(nodes, leaders)
    return leaders()[0]

# Calls a replicated method once, and returns a list that will receive the answer.
def call(method, *arguments):
    answer = []
    method(*arguments, callback=lambda result, error: answer.append(f'{outcomes.get(error, error)}, result {result}'))
    return answer

def experiment(first_port, compact):
    addresses = [f'127.0.0.1:{first_port + i}' for i in range(3)]
    tables = {}
    for address in addresses:
        table = ReplDict()
        settings = SyncObjConf(autoTick=False, bindAddress=address)
        tables[SyncObj(address, [a for a in addresses if a != address], settings, consumers=[table])] = table
    everyone = list(tables)
    leader_of(everyone)
    run_for(everyone, 1)
    former = leader_of(everyone)
    others = [node for node in everyone if node is not former]

    # In one tick, the leader appends the write to its log. It would send the write in a later tick.
    alice = call(tables[former].setdefault, 'owner', 'Alice')
    former.doTick()

    # The pause lasts long enough for the former leader's connections to time out.
    run_for(others, 5)
    successor = leader_of(others)
    bob = call(tables[successor].setdefault, 'owner', 'Bob')
    # Random values cannot be compressed, so the snapshot will have a size of about 1 MB.
    fillers = [call(tables[successor].set, i, os.urandom(20000)) for i in range(50)]
    run_until(others, lambda: bob and all(fillers) and all(len(tables[node]) == 51 for node in others))
    if compact:
        for node in others:
            node.forceLogCompaction()
    run_for(others, 1)
    print("  Bob's setdefault at the new leader:", *bob)

    run_until(everyone, lambda: len(tables[former]) == 51)
    print("  Alice's setdefault at the former leader:", *alice)
    print('  the owner on each node:', *(table.get('owner') for table in tables.values()))
    for node in everyone:
        node.destroy()

print('The former leader catches up from the log:')
experiment(21981, compact=False)
print('The former leader catches up from a snapshot:')
experiment(21984, compact=True)
PYTHON
PYTHONPATH=usr/lib/python3/dist-packages timeout 180 /usr/bin/python3 nodes.py | tee output
diff output - << 'EXPECTED'
The former leader catches up from the log:
  Bob's setdefault at the new leader: success, result Bob
  Alice's setdefault at the former leader: discarded, result None
  the owner on each node: Bob Bob Bob
The former leader catches up from a snapshot:
  Bob's setdefault at the new leader: success, result Bob
  Alice's setdefault at the former leader: success, result Alice
  the owner on each node: Bob Bob Bob
EXPECTED
