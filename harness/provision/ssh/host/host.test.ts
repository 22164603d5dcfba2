import { writeFileSync } from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { UsageError } from '../../../errors.ts';
import { commandPath } from '../../../support/command-path.ts';
import { selectHosts, hostsOf } from './host.ts';
import { testFolder } from '../../../support/testing/test-folder.ts';

test('a host uses its own settings, else the common ones, else the defaults', () => {
  const hosts = hostsOf({
    user: 'all',
    jump: 'me@bastion',
    config: 'none',
    hosts: [
      'db1',
      'root@10.0.0.2:2222',
      { host: 'db3', name: 'third', key: '~/.ssh/key', folder: '/srv', jump: { host: 'other', port: 23 } },
    ],
  });
  const bastion = { name: 'bastion', host: 'bastion', port: 22, user: 'me' };
  const folder = '/var/tmp/labrys';
  expect(hosts).toMatchObject([
    { name: 'db1', host: 'db1', port: 22, user: 'all', agent: true, folder, jump: bastion },
    { name: '10.0.0.2', host: '10.0.0.2', port: 2222, user: 'root', folder, jump: bastion },
    {
      name: 'third',
      host: 'db3',
      user: 'all',
      key: join(homedir(), '.ssh/key'),
      folder: '/srv/labrys',
      jump: { name: 'other', port: 23, user: 'all' },
    },
  ]);
  expect(hosts[0]?.knownHosts[0]).toMatch(/\/\.ssh\/known_hosts$/);
  expect(hosts[0]?.keys).toContainEqual(expect.stringMatching(/\/\.ssh\/id_ed25519$/));
  expect(hostsOf({ hosts: ['db1'], config: 'none' })[0]?.user).toBe(userInfo().username);
});

test('the common jump host is reached directly', () => {
  const [db1, bastion] = hostsOf({ config: 'none', jump: 'bastion', hosts: ['db1', 'bastion'] });
  expect(db1?.jump?.host).toBe('bastion');
  expect(bastion?.jump).toBeUndefined();
});

const ssh = commandPath('ssh');

describe.skipIf(!ssh)(`ssh’s own configuration${ssh ? '' : ' (skipped: ssh is not installed)'}`, () => {
  const folder = testFolder('ssh-config');
  const config = join(folder, 'config');

  test('is used, with all its patterns, for settings that ours does not have', () => {
    writeFileSync(
      config,
      `Host db?
         HostName %h.example
         Port 2200
         IdentityFile /keys/db
         IdentityAgent /run/agent
         HostKeyAlias cluster
       Host *
         User ops
         UserKnownHostsFile /known/one /known/two
         ProxyJump far,gate@near:23`,
    );
    const [db1, db2] = hostsOf({ config, hosts: ['db1', 'root@db2:22'] });
    expect(db1).toMatchObject({
      name: 'db1',
      host: 'db1.example',
      port: 2200,
      user: 'ops',
      keys: ['/keys/db'],
      agent: '/run/agent',
      alias: 'cluster',
      jump: { host: 'near', port: 23, user: 'gate', jump: { host: 'far', user: 'ops' } },
    });
    expect(db1?.knownHosts.slice(0, 2)).toEqual(['/known/one', '/known/two']);
    expect(db2).toMatchObject({ host: 'db2.example', port: 22, user: 'root' });
    expect(hostsOf({ config, user: 'root', hosts: ['db1'] })[0]).toMatchObject({
      user: 'root',
      jump: { user: 'gate' },
    });
  });

  test('causes an error if it is invalid', () => {
    writeFileSync(join(folder, 'wrong'), 'Nonsense yes');
    expect(() => hostsOf({ config: join(folder, 'wrong'), hosts: ['db1'] })).toThrow(
      /ssh cannot determine the settings of db1: .*nonsense/is,
    );
  });
});

test('selectHosts returns listed hosts by name, in the given order', () => {
  const config = { hosts: ['db1', 'db2', { host: '10.0.0.3', name: 'db3' }] };
  expect(hostsOf(selectHosts(config, ['db3', 'db1'])).map(({ name }) => name)).toEqual(['db3', 'db1']);
  expect(selectHosts(config, undefined)).toBe(config);
  expect(() => selectHosts(config, ['db1', '10.0.0.3'])).toThrow(/"10.0.0.3" is not listed/);
  expect(() => selectHosts(undefined, ['db1'])).toThrow(/lists no hosts/);
  expect(() => selectHosts({ hosts: [] }, undefined)).toThrow(UsageError);
});

test('an IPv6 address is written in brackets', () => {
  const [one, other] = hostsOf({ config: 'none', hosts: ['root@[fd00::1]:2222', '[fd00::2]'] });
  expect(one).toMatchObject({ host: 'fd00::1', port: 2222, user: 'root' });
  expect(other).toMatchObject({ host: 'fd00::2', port: 22 });
});

test('invalid hosts are rejected', () => {
  expect(() => hostsOf({ hosts: ['a b'] })).toThrow(/"a b" is not a host/);
  expect(() => hostsOf({ hosts: ['db1', 'me@db1'] })).toThrow(/lists the host db1 twice/);
  expect(() => hostsOf({ hosts: [{ host: 'db1', address: 'fe80::1' }] })).toThrow(/not an IPv4 address/);
});
