import { DescriptorBudget, PortListener, canReusePort, sniff } from './port-listener.js';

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

const testIfSupported = canReusePort() ? test : test.skip;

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

/** Accepts connections until one is refused, and returns the number of open files. */
function fill(max: number, isForPeers: boolean, own = 40): number {
  let sockets = 0;
  const descriptors = new DescriptorBudget({ max, open: () => own + sockets }, isForPeers);
  while (sockets < 10_000 && descriptors.allows(sockets, 0)) sockets++;
  return own + sockets;
}

test('reserves 150 descriptors from clients and 75 from peers', () => {
  for (const own of [40, 200]) {
    expect(512 - fill(512, false, own)).toBeGreaterThanOrEqual(150);
    expect(512 - fill(512, false, own)).toBeLessThan(170);
    expect(512 - fill(512, true, own)).toBeGreaterThanOrEqual(75);
    expect(512 - fill(512, true, own)).toBeLessThan(95);
  }
});

test('recounts after connections close or files are opened', () => {
  let open = 500;
  const descriptors = new DescriptorBudget({ max: 512, open: () => open }, false);
  expect(descriptors.allows(300, 0)).toBe(false);
  expect(descriptors.warning()).toContain('500 of 512 file descriptors');
  open = 300;
  expect(descriptors.allows(200, 1000)).toBe(true);
  open = 400;
  expect(descriptors.allows(200, 2000)).toBe(false);
});

test('does not count files if there are few connections or the limit is unknown', () => {
  const open = jest.fn(() => 1_000_000);
  expect(new DescriptorBudget({ max: 1024, open }, false).allows(255, 0)).toBe(true);
  expect(new DescriptorBudget({ max: 0, open }, false).allows(100_000, 0)).toBe(true);
  expect(open).not.toHaveBeenCalled();
});
