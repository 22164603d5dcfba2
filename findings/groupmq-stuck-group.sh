#!/usr/bin/env bash
# groupmq 1.1.0: if a job's lease expires and another worker asks for a job before the check for stalled jobs has run, the job is
# put back into its group, but it also stays on the group's list of active jobs. No job of that group is handed out again. The
# README says that stalled jobs are recovered automatically.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill "${server:-}" 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
npm install --loglevel=error --no-update-notifier --no-audit --no-fund --ignore-scripts groupmq@1.1.0 ioredis@5.11.1 > /dev/null || exit 2
micromamba create -y -q -p "$folder/redis" --override-channels -c conda-forge redis-server=8.8.0 > /dev/null || exit 2
redis/bin/redis-server --port 0 --unixsocket "$folder/socket" --save '' > /dev/null &
server=$!
timeout 120 node --input-type=module -e '
  import { setTimeout as sleep } from "node:timers/promises";
  import { Queue, Worker } from "groupmq";
  import { Redis } from "ioredis";
  const redis = new Redis({ path: process.cwd() + "/socket", maxRetriesPerRequest: null }).on("error", () => {});
  const queue = new Queue({ redis, namespace: "n", jobTimeoutMs: 2000 });
  await queue.add({ groupId: "a", data: "a1" });
  await queue.add({ groupId: "a", data: "a2" });
  console.log("> a worker takes", (await queue.reserve()).data, "and is never heard of again");
  await sleep(2500);
  await queue.add({ groupId: "b", data: "b1" });
  const ran = [];
  const handler = async (job) => void ran.push(job.data);
  new Worker({ queue, handler, concurrency: 4, stalledInterval: 3000, maxStalledCount: 100 }).run();
  await sleep(15_000);
  console.log("> in 15 s, a second worker has run:", ran.join(" "));
  process.exit();
' | grep '^>' | tee output
diff output - << 'EXPECTED'
> a worker takes a1 and is never heard of again
> in 15 s, a second worker has run: b1
EXPECTED
