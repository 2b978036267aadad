/**
 * With more clients than its open-file limit, a process keeps serving and still accepts its peers.
 */
import { mkdtempSync } from 'node:fs';
import { type Socket, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { encodeUtf8 } from '@conclave/base';

import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type Bundle, bundle, healthy, httpGet, TestProcess, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const FILES_MAX = 512;
const CLIENTS = 700;
const HELLO = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1'),
  Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
]);

let root: string;
let app: TestProcess;
const sockets = new Set<Socket>();

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'conclave-files-'));
});

afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  await app.stop('SIGKILL');
});

function startWithFewFiles(name: Bundle, args: readonly string[]): void {
  const limited = `ulimit -n ${FILES_MAX}; exec "$@"`;
  app = new TestProcess('sh', ['-c', limited, 'sh', process.execPath, bundle(name), ...args]);
}

/**
 * Opens many connections that send `hello` and then idle. Resolves once each is accepted or closed.
 */
async function openIdleConnections(port: number, hello: Buffer): Promise<void> {
  const settled = Array.from({ length: CLIENTS }, () => {
    const socket = connect(port, '127.0.0.1');
    sockets.add(socket);
    socket.on('error', () => undefined);
    socket.write(hello);
    return new Promise<void>((resolve) => {
      socket.once('data', () => resolve());
      socket.once('close', () => {
        sockets.delete(socket);
        resolve();
      });
    });
  });
  await Promise.all(settled);
}

test('a member with more clients than file descriptors keeps serving and accepts its peers', async () => {
  const [client, peer] = await freePorts(2);
  const clientUrl = `http://127.0.0.1:${client}`;
  const peerUrl = `http://127.0.0.1:${peer}`;
  startWithFewFiles('node', [
    ...memberAddressFlags({ name: 'a', dataDir: join(root, 'a'), clientUrl, peerUrl }),
    `--initial-cluster=a=${peerUrl}`,
  ]);
  await healthy({ name: 'the member', clientUrl, process: app });
  const known = new RawClient(`127.0.0.1:${client}`);
  const put = (i: number): Promise<unknown> =>
    known.put({ key: encodeUtf8(`k${i}`), value: new Uint8Array(400_000) });
  await put(0);
  await openIdleConnections(client as number, HELLO);
  expect(sockets.size).toBeGreaterThan(250);
  expect(sockets.size).toBeLessThan(FILES_MAX - 100);
  await until('the limit is logged', () => app.output.includes('refusing new connections'));
  expect(app.output.match(/refusing new connections/g)?.length).toBe(1);
  for (let i = 1; i <= 50; i++) await put(i);
  expect((await httpGet(`${peerUrl}/members`)).status).toBe(200);
  for (const socket of sockets) socket.destroy();
  await until('a new client is served', async () => {
    return (await httpGet(`${clientUrl}/health`)).status === 200;
  });
  known.close();
  expect(app.exit).toBeNull();
});

test('the discovery service keeps serving with more clients than file descriptors', async () => {
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  startWithFewFiles('discovery', ['--listen-client-urls', url, '--data-dir', join(root, 'd')]);
  await until('the service is up', async () => (await httpGet(`${url}/health`)).status === 200);
  await openIdleConnections(port as number, Buffer.from('GET /health HTTP/1.1\r\nHost: x\r\n\r\n'));
  expect(sockets.size).toBeLessThan(FILES_MAX - 100);
  for (const socket of sockets) socket.destroy();
  await until('a new client is served', async () => {
    return (await httpGet(`${url}/health`)).status === 200;
  });
  expect(app.exit).toBeNull();
});
