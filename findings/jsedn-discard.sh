#!/usr/bin/env bash
# EDN's `#_` discards the next element. jsedn 0.4.1 discards the one after it if the next element is a string that follows
# without a space: a history loses a value, and gets back the one that was commented out.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --loglevel=error --no-update-notifier --no-audit --no-fund jsedn@0.4.1 > /dev/null || exit 2
node -e '
  const { parse, toJS } = require("jsedn");
  for (const text of [`[1 #_"old" 2 3]`, `[1 #_ "old" 2 3]`, `[1 #_:old 2 3]`]) console.log(text, "->", ...toJS(parse(text)));
' | tee output
diff output - << 'EXPECTED'
[1 #_"old" 2 3] -> 1 old 3
[1 #_ "old" 2 3] -> 1 2 3
[1 #_:old 2 3] -> 1 2 3
EXPECTED
