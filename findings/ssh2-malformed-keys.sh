#!/usr/bin/env bash
# ssh2 1.17.0 generates Ed25519 keys that it cannot read. About one of every 256 results of `utils.generateKeyPairSync`
# has a public key of fewer than 32 bytes, and `utils.parseKey` returns the error "Malformed OpenSSH private key" for it.
# A test suite that generates a key for each test therefore fails now and then.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --loglevel=error --no-update-notifier --no-audit --no-fund --ignore-scripts --prefix . ssh2@1.17.0 > /dev/null || exit 2
node - << 'JS'
const assert = require('node:assert/strict');
const { utils } = require('ssh2');

const pairs = Array.from({ length: 5000 }, () => utils.generateKeyPairSync('ed25519'));
const unreadable = pairs.filter((pair) => utils.parseKey(pair.private) instanceof Error);
console.log(`${unreadable.length} of ${pairs.length} keys cannot be read`);
assert.ok(unreadable.length > 0 && unreadable.length < 100);
for (const pair of unreadable) {
  assert.equal(utils.parseKey(pair.private).message, 'Malformed OpenSSH private key');
  // The encoded key consists of two lengths of 4 bytes, the name "ssh-ed25519" and the key itself.
  assert.ok(Buffer.from(pair.public.split(' ')[1], 'base64').length - 19 < 32);
}
JS
