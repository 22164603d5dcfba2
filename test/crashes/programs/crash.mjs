// Fails in the way that its argument names.
import assert from 'node:assert';
import { writeFileSync } from 'node:fs';

function appendEntry(how, index) {
  if (how === 'assert') assert.equal(index, 7);
  if (how === 'undefined') return [][index].term;
  if (how === 'throw') writeFileSync('/dev/full', 'entry');
  if (how === 'rejection') return Promise.reject(new Error(`entry ${index} is out of order`));
  if (how === 'logged') console.error(new TypeError('the peer did not answer'));
}

void appendEntry(process.argv[2], process.argv.length);
