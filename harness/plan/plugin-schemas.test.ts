import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { problemsOfRecipe, problemsOfSystem } from './plugin-schemas.ts';

const system = {
  name: 'store',
  ports: { client: 80 },
  recipe() {},
  ready() {},
  clients: [{ workload: 'register', open() {} }],
};

test.each([
  [{ name: 'My Store' }, /^name: .*lowercase.*"My Store"/],
  [{ ports: { client: 70_000 } }, /^ports\.client: .*65535.*70000/],
  [{ ports: null }, /^ports: .*an object.*null/],
  [{ ready: undefined }, /^ready: .*a function.*absent/],
  [{ clients: 'mine' }, /^clients: .*a list of clientFor/],
  [{ clients: [{ workload: undefined }] }, /^clients\[0\]: .*import register/],
  [{ printedReports: 'yaml' }, /^printedReports: .*'json'.*"yaml"/],
  [{ options: [] }, /^options: .*an object/],
])('the problem of a system with %j names the member, and what it should be', (change, problem) => {
  expect(problemsOfSystem({ ...system, ...change })).toEqual([expect.stringMatching(problem)]);
});

test('all problems of a system are reported at once, and inherited members count', () => {
  expect(problemsOfSystem({ name: 'A', ports: 80 })).toHaveLength(5);
  expect(problemsOfSystem({ ...system, ports: undefined })).toEqual([]);
  expect(problemsOfSystem(Object.create(system))).toEqual([]);
});

test.each([
  [{ command: 'server --port 1' }, /^command: .*\["server","--port","1"\]/],
  [{ command: [] }, /^command: .*the program/],
  [{}, /^command: .*the program.*absent/],
  [{ command: ['server', 80] }, /^command\[1\]: .*text.*80/],
  [{ command: ['server'], env: { PORT: 80 } }, /^env\.PORT: .*text.*80/],
  [['server'], /a list, not an object with a command/],
  [Promise.resolve(), /must not be async/],
])('the problem of the recipe %j says what it should be', (recipe, problem) => {
  expect(problemsOfRecipe(recipe)).toEqual([expect.stringMatching(problem)]);
});

test('no value of a member makes the validation throw', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(...Object.keys(system), 'command', 'env'), fc.anything(), (member, value) => {
      expect(problemsOfSystem({ ...system, [member]: value })).toBeInstanceOf(Array);
      expect(problemsOfRecipe({ command: ['server'], [member]: value })).toBeInstanceOf(Array);
    }),
  );
});
