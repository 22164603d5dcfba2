#!/usr/bin/env bash
# keyv-file 5.3.5: a `set` that arrives while the file is being written gets the promise of that write, which does not contain it.
# No further write is scheduled, so the value is missing even after an orderly end of the program.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --loglevel=error --no-update-notifier --no-audit --no-fund keyv-file@5.3.5 > /dev/null || exit 2
node --input-type=module -e '
  import { KeyvFile } from "keyv-file";
  const store = new KeyvFile({ filename: "store.json" });
  const first = store.set("first", 1);
  await new Promise((resolve) => setTimeout(resolve, 100)); // The default writeDelay.
  await Promise.all([first, store.set("second", 2)]);
  console.log("confirmed:", ...(await store.keys()));
' | tee output
node -p '"in the file: " + require("./store.json").cache.map(([key]) => key).join(" ")' | tee -a output
diff output - << 'EXPECTED'
confirmed: first second
in the file: first
EXPECTED
