import crypto from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, type Server, createServer } from 'node:net';
import { freePorts } from './ports.js';

// Every instance of the module starts its search at the same block, so only the locks separate them.
jest.spyOn(crypto, 'randomInt').mockImplementation(() => 0);

const servers: Server[] = [];

afterEach(() => Promise.all(servers.splice(0).map((server) => once(server.close(), 'close'))));

async function listen(port: number): Promise<number> {
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  servers.push(server);
  return (server.address() as AddressInfo).port;
}

/** Like another process, a new instance shares only the kernel's sockets with the other instances. */
function newInstance(): Promise<typeof import('./ports.js')> {
  delete require.cache[require.resolve('./ports.js')];
  return import('./ports.js');
}

test('returns consecutive ports that a server can listen on, across blocks', async () => {
  const ports = await freePorts(70);
  expect(ports).toEqual(Array.from({ length: 70 }, (_, i) => (ports[0] as number) + i));
  expect(await Promise.all(ports.map(listen))).toEqual(ports);
});

test('returns ports below those that the kernel assigns', async () => {
  const assigned = await Promise.all(Array.from({ length: 50 }, () => listen(0)));
  expect(Math.max(...(await freePorts(50)))).toBeLessThan(Math.min(...assigned));
});

test('never returns a port twice, although nothing listens on it', async () => {
  const ports: number[] = [];
  for (const instance of [await newInstance(), await newInstance(), await newInstance()]) {
    ports.push(...(await Promise.all([3, 40, 1].map(instance.freePorts))).flat());
    ports.push(...(await instance.freePorts(2)));
  }
  expect(new Set(ports).size).toBe(3 * 46);
});

test('skips a port that another program listens on', async () => {
  const instance = await newInstance();
  const [first] = await instance.freePorts(1);
  const taken = await listen((first as number) + 1);
  expect(await instance.freePorts(2)).not.toContain(taken);
});

test('rejects a request for more ports than exist', async () => {
  await expect(freePorts(65_536)).rejects.toThrow('cannot reserve 65536 consecutive ports');
});
