import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { restrictedNode, restrictions } from './restricted-namespaces.ts';

const inside = join(import.meta.dirname, '../../harness/provision/local/inside.ts');
const { exitCode, all } = await restrictedNode('id-map', '--version');
const reason = exitCode === 0 ? '' : ` (skipped: the restrictions cannot be imitated: ${all.trim()})`;

describe.skipIf(reason !== '')(`where user namespaces are restricted${reason}`, () => {
  test.each(Object.keys(restrictions) as (keyof typeof restrictions)[])(
    'the error for %s names the cause and the alternatives',
    async (restriction) => {
      const refused = await restrictedNode(restriction, inside, '--', 'true');
      expect(refused.all).toContain(
        `does not allow creating namespaces (${restrictions[restriction].named})`,
      );
      expect(refused.all).toContain('--runtime docker');
      expect(refused.exitCode).toBe(3);
    },
  );
});
