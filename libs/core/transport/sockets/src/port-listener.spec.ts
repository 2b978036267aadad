import { once } from 'node:events';
import { type AddressInfo, type ListenOptions, Server, Socket, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { requiring } from '@conclave/testkit/prerequisites';
import { PortListener, canReusePort, sniff } from './port-listener.js';
import { TestPort } from './testing/port.js';

test.each([
  ['20.19.0', false],
  ['22.11.0', false],
  ['22.12.0', true],
  ['23.0.0', false],
  ['23.1.0', true],
  ['24.0.0', true],
])('Node %s can share ports: %s', (version, can) => {
  expect(canReusePort(version, 'linux')).toBe(can);
  expect(canReusePort(version, 'darwin')).toBe(false);
});

const testIfSupported = requiring(test, 'Linux and Node.js 22.12 or later', canReusePort());

testIfSupported('shares a port only among listeners that set reusePort', async () => {
  const protocols = { http1: null, http2: null };
  const listeners = [true, true, false].map((reusePort) => {
    return new PortListener({ protocols, reusePort });
  });
  const [first, second, third] = listeners;
  const { url } = (await first?.listen('http://127.0.0.1:0')) ?? { url: '' };
  expect(await second?.listen(url)).toMatchObject({ url });
  await expect(third?.listen(url)).rejects.toThrow('EADDRINUSE');
  for (const listener of listeners) listener.close();
});

test('detects the protocol as soon as the bytes are sufficient', () => {
  const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
  for (let n = 0; n < preface.length; n++) expect(sniff(preface.subarray(0, n))).toBe('more');
  expect(sniff(Buffer.concat([preface, Buffer.from('x')]))).toBe('http2');
  expect(sniff(Buffer.from('PRX'))).toBe('http1');
  expect(sniff(Buffer.from('G'))).toBe('http1');
  expect(sniff(Buffer.from([0x16]))).toBe('tls');
});

test('dispatches the connections that become ready at once over several iterations', async () => {
  let dispatched = 0;
  const listener = new PortListener({ protocols: { http2: null, http1: () => void dispatched++ } });
  await listener.listen('http://127.0.0.1:0');
  for (let i = 0; i < 200; i++) {
    const socket = new Socket();
    listener.adopt(socket);
    socket.emit('data', Buffer.from('GET'));
  }
  const counts = [dispatched];
  while (dispatched < 200) counts.push(await new Promise(setImmediate).then(() => dispatched));
  listener.close();
  const largest = Math.max(...counts.map((count, i) => count - (counts[i - 1] ?? 0)));
  expect(largest).toBeLessThanOrEqual(80);
});

test('a connection that has sent much does not wait, and starts only once', async () => {
  const started: Socket[] = [];
  const http1 = (socket: Socket): void => void started.push(socket);
  const listener = new PortListener({ protocols: { http2: null, http1 } });
  await listener.listen('http://127.0.0.1:0');
  const adopt = (first: string): Socket => {
    const socket = new Socket();
    listener.adopt(socket);
    socket.emit('data', Buffer.from(first));
    return socket;
  };
  const small = Array.from({ length: 200 }, () => adopt('PUT'));
  const [waiting, growing] = small.slice(-2) as [Socket, Socket];
  growing.emit('data', Buffer.alloc(16_384));
  const large = adopt('PUT'.padEnd(16_384));
  expect([waiting, growing, large].map((one) => started.includes(one))).toEqual([
    false,
    true,
    true,
  ]);
  const last = adopt('GET');
  while (!started.includes(last) || !started.includes(waiting)) await new Promise(setImmediate);
  listener.close();
  expect(started.filter((one) => one === growing)).toHaveLength(1);
});

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((each) => each?.address === '::1');

requiring(
  describe,
  'IPv6',
  hasIpv6,
)('0.0.0.0', () => {
  let server: TestPort;
  beforeEach(() => void (server = new TestPort()));
  afterEach(async () => {
    jest.restoreAllMocks();
    await server.close();
  });

  /** Keeps the test on loopback: a dual-stack socket is bound to `ipv6`, and 0.0.0.0 to 127.0.0.1. */
  function confine(ipv6: string): void {
    const { listen } = Server.prototype;
    jest.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server, options) {
      const { host = ipv6 } = options as ListenOptions;
      return Reflect.apply(listen, this, [
        { ...options, host: host.replace('0.0.0.0', '127.0.0.1') },
      ]);
    });
  }

  const get = async (host: string, port: number): Promise<string> =>
    (await fetch(`http://${host}:${port}/`, { headers: { connection: 'close' } })).text();

  test.each([
    ['[::1]', '::1'],
    ['127.0.0.1', '::ffff:127.0.0.1'],
  ])('serves a client at %s, and reports that address', async (host, ipv6) => {
    confine(ipv6);
    await get(host, await server.open(null, {}, 'http://0.0.0.0:0'));
    expect(server.peers[0]?.address.replace(/:\d+$/, '')).toBe(host);
  });

  test('serves IPv4 if the port is in use on an IPv6 address', async () => {
    const other = createServer().listen(0, '::1');
    await once(other, 'listening');
    const { port } = other.address() as AddressInfo;
    confine('::1');
    await server.open(null, {}, `http://0.0.0.0:${port}`).finally(() => other.close());
    expect(await get('127.0.0.1', port)).toBe('GET /');
    expect(server.lines[0]?.message).toContain('serves only IPv4');
  });

  test('yields IPv6 to a later URL with the same port', async () => {
    const http1 = (socket: NodeJS.WritableStream): void =>
      void socket.end('HTTP/1.0 200 OK\r\n\r\nok');
    const listener = new PortListener({ protocols: { http1, http2: null } });
    confine('::1');
    try {
      const { port } = await listener.listen('http://0.0.0.0:0');
      await listener.listen(`http://[::1]:${port}`);
      for (const host of ['127.0.0.1', '[::1]']) expect(await get(host, port)).toBe('ok');
    } finally {
      listener.close();
    }
  });
});
