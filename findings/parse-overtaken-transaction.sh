#!/usr/bin/env bash
# Parse Server 9.12.0 answers some valid batches with `transaction: true` with the status 500, although nothing has
# failed and the batches have no data in common. It runs the requests of a batch in parallel in one MongoDB session, so a
# later statement can reach the server before the one that starts the transaction. Batches of one request always work.
# The package `router` is pinned, because no batch works with its version 2.3.0.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -q -y -p "$folder/env" --override-channels -c conda-forge mongodb=8.3.7 > /dev/null || exit 2
echo '{ "dependencies": { "parse-server": "9.12.0" }, "overrides": { "router": "2.2.0" } }' > package.json
npm install --silent --ignore-scripts --no-audit --no-fund || exit 2
mkdir data
env/bin/mongod --dbpath data --bind_ip 127.0.0.1 --port 57017 --replSet rs --nounixsocket > /dev/null &
node -e "
const client = new (require('mongodb').MongoClient)('mongodb://127.0.0.1:57017/?directConnection=true');
client.db('admin').command({ replSetInitiate: {} }).finally(() => client.close());"
node node_modules/parse-server/bin/parse-server --appId app --masterKey not-a-secret --host 127.0.0.1 --port 51337 \
  --databaseURI 'mongodb://127.0.0.1:57017/parse?replicaSet=rs' --serverURL http://127.0.0.1:51337/parse > log 2>&1 &
for _ in $(seq 600); do curl -sf 127.0.0.1:51337/parse/health > /dev/null && break; sleep 0.5; done
cat > batches.mjs << 'PROGRAM'
// The server closes the connection after an error, so no connection is reused.
const account = { 'x-parse-application-id': 'app', 'x-parse-master-key': 'not-a-secret' };
const headers = { ...account, 'content-type': 'application/json', connection: 'close' };
async function post(path, body) {
  const response = await fetch(`http://127.0.0.1:51337/parse/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  await response.arrayBuffer();
  return response.status;
}
for (const name of ['Debit', 'Credit']) await post(`classes/${name}`, { amount: 0 });
for (const names of [['Debit'], ['Debit', 'Credit']]) {
  const requests = names.map((name) => ({ method: 'POST', path: `/parse/classes/${name}`, body: { amount: 1 } }));
  const statuses = [];
  for (let round = 0; round < 50; round++)
    statuses.push(...(await Promise.all([1, 2, 3, 4].map(() => post('batch', { requests, transaction: true })))));
  console.error(`${statuses.filter((status) => status !== 200).length} of ${statuses.length} failed`);
  console.log(`batches of ${names.length}: ${[...new Set(statuses)].toSorted().join(' ')}`);
}
PROGRAM
node batches.mjs > output
grep -o 'does not match any in-progress transactions' log | sort -u >> output || true
cat output
diff output - << 'EXPECTED'
batches of 1: 200
batches of 2: 200 500
does not match any in-progress transactions
EXPECTED
