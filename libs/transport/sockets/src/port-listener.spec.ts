import { PortListener, canReusePort, sniff } from './port-listener.js';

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
