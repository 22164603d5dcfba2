import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '../..');

test('the compiler rejects a protocol that uses Node’s globals or modules', () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-protocol-'));
  try {
    const violations = [
      `setTimeout(() => {}, 1);`,
      `await fetch('http://127.0.0.1');`,
      `process.exit();`,
      `performance.now();`,
      `crypto.randomUUID();`,
      `(await import('node:fs')).readFileSync('/etc/hostname');`,
    ];
    writeFileSync(
      join(folder, 'protocol.ts'),
      [
        `import type { Host } from ${JSON.stringify(join(root, 'harness/kit/index.ts'))};`,
        `export const host: Host[] = [];`,
        ...violations,
      ].join('\n'),
    );
    writeFileSync(
      join(folder, 'tsconfig.json'),
      JSON.stringify({ extends: join(import.meta.dirname, 'tsconfig.json'), include: ['*.ts'] }),
    );
    const tsc = join(root, 'node_modules/typescript/bin/tsc');
    const { stdout } = spawnSync(process.execPath, [tsc, '-p', folder], { encoding: 'utf8' });
    for (const [i] of violations.entries()) expect(stdout).toContain(`protocol.ts(${i + 3},`);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
