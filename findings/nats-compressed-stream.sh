#!/usr/bin/env bash
# After a kill, NATS 2.15.1 corrupts a replicated stream that has `compression: s2`, if `sync_interval` is `always`.
#
# The restarted server cuts the stream back to its last Raft snapshot, in order to replay the log from there. It has
# forgotten which files are compressed (`mb.cmp` in filestore.go), so it truncates a compressed file at an offset that
# refers to the uncompressed data. The file can then no longer be decompressed. If all servers were killed, all copies
# are damaged, and the next restart discards them. An uncompressed stream survives the same treatment.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
if [ -z "${NATS_SERVER:-}" ]; then
  # Download version 2.15.1 from Debian sid. The binary does not depend on any libraries.
  mkdir -p lists/partial
  # Use the same Debian mirror as this machine.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' | grep -v security | head -n 1)
  echo "deb ${mirror:?} sid main" > sid.list
  options=(-qq -o APT::Sandbox::User=root -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
    -o Dir::Etc::SourceList="$folder/sid.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$folder/lists")
  apt-get "${options[@]}" update || exit 2
  apt-get "${options[@]}" download 'nats-server=2.15.1-*' || exit 2
  dpkg -x ./*.deb .
  NATS_SERVER=$folder/usr/sbin/nats-server
fi
npm install --loglevel=error --no-update-notifier --no-audit --no-fund @nats-io/transport-node@3.4.0 > /dev/null || exit 2
for n in 1 2 3; do
  cat > "$n.conf" << CONF
server_name: n$n, listen: "127.0.0.1:1423$n", log_file: n$n.log
jetstream: { store_dir: data$n, sync_interval: always }
cluster: { name: c, listen: "127.0.0.1:1623$n", routes: [$(printf '"nats://127.0.0.1:1623%s",' 1 2 3)] }
CONF
done
cat > test.mjs << 'JS'
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@nats-io/transport-node';

const STREAMS = ['none', 's2'];
let servers, connection;
process.on('exit', () => servers.forEach((server) => server.kill('SIGKILL')));
async function start() {
  servers = [1, 2, 3].map((n) => spawn(process.argv[2], ['-c', `${n}.conf`], { stdio: 'ignore' }));
  connection = await connect({ servers: '127.0.0.1:14231', waitOnFirstConnect: true });
  // The servers elect their leaders.
  await sleep(15_000);
}
async function restart(signal) {
  await connection.close();
  await sleep(2000);
  await Promise.all(servers.map((server) => server.kill(signal) && once(server, 'exit')));
  await start();
}
async function request(subject, body) {
  const response = (await connection.request(subject, JSON.stringify(body), { timeout: 3000 })).json();
  if (response.error) throw new Error(response.error.description);
  return response;
}
async function publish(count) {
  for (const name of STREAMS) for (let i = 0; i < count; i++) await request(name, '.'.repeat(9000));
}
async function show(when) {
  for (const name of STREAMS) {
    const reads = await Promise.allSettled([1, 2, 3, 4, 5].map((seq) => request(`$JS.API.STREAM.MSG.GET.${name}`, { seq })));
    console.log(`compression ${name}, ${when}: ${reads.filter(({ value }) => value).length} of 5 messages are readable`);
  }
}

await start();
// The size limit makes a stream use small files, each of which holds three of these messages.
for (const name of STREAMS)
  await request(`$JS.API.STREAM.CREATE.${name}`, { name, compression: name, num_replicas: 3, max_bytes: 127_000 });
await sleep(1000);
await publish(2);
// A server takes a snapshot when it shuts down. It also takes one every two minutes, and after 8 MB of messages.
await restart('SIGINT');
// The first file becomes full, and is compressed.
await publish(3);
await show('before a kill');
await restart('SIGKILL');
await show('after it');
await restart('SIGINT');
await show('after another restart');
process.exit();
JS
timeout 180 node test.mjs "$NATS_SERVER" | tee output
grep -o -m 1 'smb.truncate: [^:]*' n?.log | tee -a output
echo "the files of the compressed stream hold $(find data? -path '*/streams/s2/*.blk' -exec cat {} + | wc -c) bytes" | tee -a output
diff output - << 'EXPECTED'
compression none, before a kill: 5 of 5 messages are readable
compression s2, before a kill: 5 of 5 messages are readable
compression none, after it: 5 of 5 messages are readable
compression s2, after it: 0 of 5 messages are readable
compression none, after another restart: 5 of 5 messages are readable
compression s2, after another restart: 0 of 5 messages are readable
n1.log:smb.truncate: error reading compression reader
n2.log:smb.truncate: error reading compression reader
n3.log:smb.truncate: error reading compression reader
the files of the compressed stream hold 0 bytes
EXPECTED
