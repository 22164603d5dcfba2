import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { sha256 } from '../../../support/sha256.ts';
import { packTar } from '../../archive/tar.ts';

/**
 * Starts an image registry on this machine. Like the public registries, it requires a token, which it gives to anyone.
 * It has a single image, whose environment contains `PULLED=yes`.
 */
export async function startRegistry(): Promise<{ readonly image: string } & AsyncDisposable> {
  const contents = new Map<string, Buffer>();
  const add = (type: string, content: Buffer | object) => {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    const digest = `sha256:${sha256(bytes)}`;
    contents.set(digest, bytes);
    return { mediaType: `application/vnd.oci.image.${type}`, digest, size: bytes.length };
  };
  const layer = add(
    'layer.v1.tar',
    await packTar([{ path: 'file', content: Buffer.from('x'), mode: 0o644 }]),
  );
  const config = add('config.v1+json', {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: { Env: ['PULLED=yes'] },
    rootfs: { type: 'layers', diff_ids: [layer.digest] },
  });
  const manifest = add('manifest.v1+json', { schemaVersion: 2, config, layers: [layer] });
  const server = createServer(({ url = '', headers }, response) => {
    if (url.startsWith('/token')) return void response.end('{"token": "anyone"}');
    if (headers.authorization !== 'Bearer anyone')
      return void response
        .writeHead(401, { 'www-authenticate': `Bearer realm="http://${headers.host}/token"` })
        .end();
    const digest = /sha256:\w+/.exec(url)?.[0] ?? manifest.digest;
    const content = contents.get(digest) ?? Buffer.alloc(0);
    response
      .writeHead(200, {
        'content-type': manifest.mediaType,
        'content-length': content.length,
        'docker-content-digest': digest,
      })
      .end(content);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    image: `127.0.0.1:${(server.address() as AddressInfo).port}/base`,
    [Symbol.asyncDispose]: async () => server.close().closeAllConnections(),
  };
}
