#!/usr/bin/env bash
# When Erlang/OTP 29.0.1 opens a DETS table that was not closed, it writes a repaired copy and renames it over the original
# without syncing it. Data that `dets:sync` had made durable is then only in memory again, and a power failure may leave an
# empty file, which cannot be opened. This script traces the repair, and then empties the file by hand.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
install() {
  micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels erlang=29.0.1 > /dev/null &&
    apt-get -o APT::Sandbox::User=root download -qq strace=6.1-0.1 libunwind8 &&
    for package in ./*.deb; do dpkg -x "$package" . || return; done
}
install || { echo 'The packages could not be installed.' >&2 && exit 2; }
erl=(timeout 60 packages/bin/erl -noshell -eval)
open='dets:open_file(table, [{file, "table.dets"}])'

# The second insertion leaves the table marked as open, because the program ends without closing it.
"${erl[@]}" "$open, dets:insert(table, {a, 1}), ok = dets:sync(table), dets:insert(table, {b, 2}), dets:info(table), halt()."
{
  LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/strace -f -e trace=/sync,/rename -o trace \
    "${erl[@]}" "$open, io:format(\"~p~n\", [dets:lookup(table, a)]), halt()."
  echo "renames: $(grep -c 'rename.*table.dets.TMP' trace), syncs: $(grep -c 'sync.*(' trace)"
  : > table.dets
  "${erl[@]}" "io:format(\"~p~n\", [$open]), halt()."
} | tee output
diff output - << 'EXPECTED'
[{a,1}]
renames: 1, syncs: 0
{error,{not_a_dets_file,"table.dets"}}
EXPECTED
