import { expect, test } from 'vitest';
import { describeImage } from './describe-image.ts';

const id = `sha256:2f74df27a1b0${'0'.repeat(52)}`;

test.each([
  ['redis:7.2', 'redis:7.2 (2f74df27a1b0)'],
  [`registry.example:5000/team/etcd:v3.5@sha256:${'1'.repeat(64)}`, 'etcd:v3.5 (2f74df27a1b0)'],
  ['labrys-etcd:trixie', 'labrys-etcd:trixie (2f74df27a1b0)'],
  ['labrys-compose:87b8e0778157', 'sha256:2f74df27a1b0'],
  ['labrys/kit-raft:2e1bb16228e8', 'sha256:2f74df27a1b0'],
  ['docker.io/labrys/kit-raft:2e1bb16228e8', 'sha256:2f74df27a1b0'],
  [id, 'sha256:2f74df27a1b0'],
  ['2f74df27', 'sha256:2f74df27a1b0'],
])('the image %s is shown as %s', (given, shown) => {
  expect(describeImage({ Image: id, Config: { Image: given } })).toBe(shown);
});
