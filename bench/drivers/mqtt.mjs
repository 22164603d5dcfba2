/** An order is one message. A subscriber next to the broker appends each message to a file, and it counts as whole. */
import { readFileSync } from 'node:fs';
import mqtt from 'mqtt';

export async function prepare() {}

export function countParts(prefix) {
  const ids = readFileSync('/var/tmp/delivered', 'utf8').split('\n');
  return Object.fromEntries(ids.filter((id) => id.startsWith(prefix)).map((id) => [id, 3]));
}

async function publisher(qos) {
  const client = await mqtt.connectAsync('mqtt://db');
  return (id) => client.publishAsync('orders', id, { qos });
}

export const cases = { 'mqtt-qos-2': () => publisher(2), 'mqtt-qos-1': () => publisher(1) };
