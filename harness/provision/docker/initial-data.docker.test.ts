import { describe, expect, test } from 'vitest';
import { testFolder } from '../../support/testing/test-folder.ts';
import { dockerRuntime } from './docker.ts';
import { findTestEnvironment } from './testing/test-environment.ts';

const { engine, unless } = await findTestEnvironment();

describe.skipIf(!engine)(`initial data in containers${unless}`, () => {
  const [folder, initialCopies] = [testFolder('initial'), testFolder('copies')];
  let runs = 0;

  /** Starts a node whose initial data comes from a script, and describes its files after a power failure, if possible. */
  async function filesAfter(script: string, failingDisks = false): Promise<string | undefined> {
    const recipe = () => ({
      image: 'debian:bookworm-slim',
      command: ['sleep', '600'],
      env: { WORD: 'created' },
      initialData: ['sh', '-c', script],
    });
    const run = `initial-${process.pid}-${++runs}`;
    await using cluster = await dockerRuntime().provision(
      { run, folder, initialCopies, nodes: ['n1'], failingDisks, ports: {}, recipe, log: () => {} },
      new AbortController().signal,
    );
    const [node] = cluster.nodes;
    await node?.disk?.crash({ pages: 0, names: 0 });
    return (await node?.exec?.(['find', '.', '-type', 'f', '-printf', '%P %m ', '-exec', 'cat', '{}', ';']))
      ?.stdout;
  }

  test.for([false, true])(
    'is created once for several clusters (failing disks: %s)',
    async (failingDisks, { skip }) => {
      const reason = failingDisks ? await dockerRuntime().whyUnavailable?.('disk') : undefined;
      skip(reason !== undefined, reason);
      const script = 'umask 077; mkdir db; echo $WORD $(date +%N) > db/file';
      const first = await filesAfter(script, failingDisks);
      expect(first).toMatch(/^db\/file 600 created \d+\n$/);
      expect(await filesAfter(script, failingDisks)).toBe(first);
    },
  );

  test('is left out entirely if its command fails', async () => {
    expect(await filesAfter('echo half > file; exit 1')).toBe('');
  });
});
