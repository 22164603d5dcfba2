#!/usr/bin/env bash
# Yjs 13.6.33 tracks deletions separately from the order of updates, which has three effects. First, a key that is
# overwritten but never deleted disappears, with a `delete` event, while its new value waits for an update from a third
# user. This happens even though each user's updates arrive in order. Second, a delete does not change the state
# vector, so two documents with equal state vectors may differ. Third, a delete takes effect before the updates
# that its author had already seen.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --loglevel=error --no-update-notifier --no-audit --no-fund --legacy-peer-deps yjs@13.6.33 > /dev/null || exit 2
cat > check.mjs << 'JS'
import { applyUpdate, Doc, encodeStateVector } from 'yjs';

const [reader, writer, third] = [new Doc(), new Doc(), new Doc()];
function update(doc, change) {
  let bytes;
  doc.once('update', (encoded) => (bytes = encoded));
  change(doc.getMap());
  return bytes;
}
applyUpdate(reader, update(writer, (map) => map.set('x', 1)));
reader.getMap().observe(({ keys }) => keys.has('x') && console.log(`event: ${keys.get('x').action} x`));
const late = update(third, (map) => map.set('y', 1));
applyUpdate(writer, late);
applyUpdate(reader, update(writer, (map) => map.set('y', 2)));
applyUpdate(reader, update(writer, (map) => map.set('x', 2)));
console.log(`x is ${reader.getMap().get('x')}`);
applyUpdate(reader, late);
console.log(`with the third user's update, x is ${reader.getMap().get('x')}`);

writer.getMap().delete('x');
const equal = String(encodeStateVector(writer)) === String(encodeStateVector(reader));
console.log(`after a delete, x is ${writer.getMap().get('x')} and ${reader.getMap().get('x')}; equal state vectors: ${equal}`);

// The writer sees a new key of the third user, and then deletes y. The reader receives only the deletion.
applyUpdate(writer, update(third, (map) => map.set('z', 1)));
applyUpdate(reader, update(writer, (map) => map.delete('y')));
console.log(`after a delete that followed z, y is ${reader.getMap().get('y')} and z is ${reader.getMap().get('z')}`);
JS
node check.mjs | tee output
diff output - << 'EXPECTED'
event: delete x
x is undefined
event: add x
with the third user's update, x is 2
after a delete, x is undefined and 2; equal state vectors: true
after a delete that followed z, y is undefined and z is undefined
EXPECTED
