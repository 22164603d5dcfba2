#!/usr/bin/env bash
# In MongoDB 8.3.7, `distinct` and `$group` lose values if a hashed index is hinted and the filter is one that the planner
# reduces to "always true", such as `{ $expr: true }`. The plan then skips from one hash to the next, but a hashed index
# truncates numbers, so 1 and 1.5 have the same hash. An empty filter with the same hint gives the right answer.
# The output was:
#   without a hint: 1 1.5 2 2.25; with the hint and no filter: 1 1.5 2 2.25; distinct: 1.5 2; $group: 1.5 2
set -euo pipefail
folder=$(mktemp -d)
trap '{ kill -9 $(jobs -p); wait; } 2> /dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels mongodb=8.3.7 > /dev/null || exit 2
npm install --loglevel=error --no-update-notifier --no-fund --no-audit mongodb@6.16.0 > /dev/null || exit 2
cat > test.mjs << 'EOF'
import { MongoClient } from 'mongodb';
const client = new MongoClient('mongodb://127.0.0.1:29047');
const prices = client.db('test').collection('prices');
await prices.insertMany([{ n: 1.5 }, { n: 1 }, { n: 2 }, { n: 2.25 }]);
const hint = await prices.createIndex({ n: 'hashed' });
const distinct = async (filter, options) =>
  (await client.db('test').command({ distinct: 'prices', key: 'n', query: filter, ...options })).values.join(' ');
const always = { $expr: true };
const groups = await prices.aggregate([{ $match: always }, { $group: { _id: '$n' } }, { $sort: { _id: 1 } }], { hint }).toArray();
const seen = [await distinct(always), await distinct({}, { hint }), await distinct(always, { hint }), groups.map(({ _id }) => _id).join(' ')];
console.log(`without a hint: ${seen[0]}; with the hint and no filter: ${seen[1]}; distinct: ${seen[2]}; $group: ${seen[3]}`);
process.exit(seen.join() === '1 1.5 2 2.25,1 1.5 2 2.25,1.5 2,1.5 2' ? 0 : 1);
EOF
mkdir data
packages/bin/mongod --port 29047 --dbpath data --bind_ip 127.0.0.1 --nounixsocket --wiredTigerCacheSizeGB 0.25 > log &
timeout 120 node test.mjs
