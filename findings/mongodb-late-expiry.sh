#!/usr/bin/env bash
# MongoDB 4.2.8 looks for expired transactions at intervals that it measures with the wall clock. After that
# clock has been set back, no transaction expires until it has caught up. This applies even to transactions that begin
# after the change. With transactionLifetimeLimitSeconds=2, a write normally waits about 3 s for the lock of an abandoned
# transaction. After the clock has been set back by 20 s, it waits about 20 s.
set -euo pipefail
folder=$(mktemp -d)
# libfaketime removes its shared memory files only when the program exits normally.
trap '{ kill -9 $(jobs -p); wait; } 2> /dev/null || true; rm -rf "$folder" /dev/shm/{faketime_shm,sem.faketime_sem}_${server-}' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels mongodb=4.2.8 > /dev/null || exit 2
apt-get -o APT::Sandbox::User=root download -qq libfaketime=0.9.10-2.1 && dpkg -x libfaketime*.deb faketime || exit 2
npm install --loglevel=error --no-update-notifier --no-fund --no-audit mongodb@6.16.0 > /dev/null || exit 2
cat > test.mjs << 'EOF'
import { renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { MongoClient } from 'mongodb';
const client = new MongoClient('mongodb://127.0.0.1:29041', { directConnection: true });
const admin = client.db('admin');
await admin.command({ replSetInitiate: { _id: 'set', members: [{ _id: 0, host: '127.0.0.1:29041' }] } });
while (!(await admin.command({ isMaster: 1 })).ismaster) await sleep(100);
await client.close();
await client.connect();
const counters = client.db('test').collection('counters', { writeConcern: { w: 1 } });
await counters.insertOne({ _id: 1 });
/** Returns how many seconds a write takes. If `isLocked` is true, an abandoned transaction changes the document first. */
async function write(isLocked) {
  const session = client.startSession();
  session.startTransaction();
  if (isLocked) await counters.updateOne({ _id: 1 }, { $inc: { n: 1 } }, { session });
  const began = performance.now();
  await counters.updateOne({ _id: 1 }, { $inc: { n: 1 } });
  return Math.round((performance.now() - began) / 1000);
}
const before = await write(true);
writeFileSync('next', '-20');
renameSync('next', 'offset');
await sleep(1000);
const [unlocked, after] = [await write(false), await write(true)];
console.log(`${before} s before the change, ${after} s after it, and ${unlocked} s without a transaction`);
process.exit(before <= 5 && after >= 15 && unlocked <= 1 ? 0 : 1);
EOF
mkdir data
echo +0 > offset
LD_PRELOAD=$(echo "$folder"/faketime/usr/lib/*/faketime/libfaketimeMT.so.1) FAKETIME_TIMESTAMP_FILE=$folder/offset \
  FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 packages/bin/mongod --replSet set --port 29041 --dbpath data \
  --bind_ip 127.0.0.1 --nounixsocket --wiredTigerCacheSizeGB 0.25 --setParameter transactionLifetimeLimitSeconds=2 > log &
server=$!
timeout 120 node test.mjs
