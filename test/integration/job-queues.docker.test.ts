import { expect, test } from 'vitest';
import { findTestEnvironment } from '../../harness/provision/docker/testing/test-environment.ts';
import { labrys, scratch } from './labrys.ts';

const { unless } = await findTestEnvironment();

test.skipIf(unless !== '')(
  `workers in containers reach Labrys, which knows them by name${unless}`,
  async () => {
    using results = scratch();
    const words =
      'test pg-boss --runtime docker --with batch=20 --with work=20 --rate 5 --time 6s --seed 1'.split(' ');
    const { code, stdout } = await labrys(...words, '--results', results.path);
    // pg-boss does not keep the order within a batch.
    expect({ code, stdout }).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/worker\d started j\d+/),
    });
  },
);
