#!/usr/bin/env bash
# In MongoDB 8.3.7, `deleteMany` on a time series can delete measurements that do not match its filter, and leaves them out
# of `deletedCount`. It happens when two earlier deletes of the same shape found nothing, so that a cheap plan is cached,
# and the third has to visit a dozen buckets. The collection needs a second index that the planner can consider.
# The output was:
#   after 0 other deletes: deleted 12, and 12 of the 12 others remain
#   after 2 other deletes: deleted 12, and 0 of the 12 others remain
set -euo pipefail
folder=$(mktemp -d)
trap '{ kill -9 $(jobs -p); wait; } 2> /dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels mongodb=8.3.7 > /dev/null || exit 2
npm install --loglevel=error --no-update-notifier --no-fund --no-audit mongodb@6.16.0 > /dev/null || exit 2
cat > test.mjs << 'EOF'
import { MongoClient } from 'mongodb';
const db = new MongoClient('mongodb://127.0.0.1:29048').db('test');
const seen = [];
for (const earlier of [0, 2]) {
  const readings = await db.createCollection(`readings${earlier}`, { timeseries: { timeField: 'at', metaField: 'sensor' } });
  await readings.createIndex({ sensor: -1, level: 1 });
  for (let day = 1; day <= 12; day++)
    await readings.insertMany([1, 100].map((level) => ({ at: new Date(Date.UTC(2020, 0, day)), sensor: 'a', level })));
  for (let i = 0; i < earlier; i++) await readings.deleteMany({ sensor: 'b', level: { $lte: 2 } });
  const { deletedCount } = await readings.deleteMany({ sensor: 'a', level: { $lte: 2 } });
  const remaining = await readings.countDocuments({ level: 100 });
  console.log(`after ${earlier} other deletes: deleted ${deletedCount}, and ${remaining} of the 12 others remain`);
  seen.push(deletedCount, remaining);
}
process.exit(seen.join() === '12,12,12,0' ? 0 : 1);
EOF
mkdir data
packages/bin/mongod --port 29048 --dbpath data --bind_ip 127.0.0.1 --nounixsocket --wiredTigerCacheSizeGB 0.25 > log &
timeout 120 node test.mjs
