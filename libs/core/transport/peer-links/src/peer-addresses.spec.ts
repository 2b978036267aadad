import { NO_PROBE, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { MemoryBlobStore } from '@conclave/testkit';
import { PeerAddresses, persistAddresses } from './peer-addresses.js';

/** Version 1 of `member/peers/addresses`. */
const SAVED = 'conclave-addresses 1\na.test:2380 10.0.0.1\nb.test:2380 fd00::2\n';

let nowMs = 0;
const newAddresses = (): PeerAddresses =>
  new PeerAddresses({ monotonicMs: () => nowMs, wallMs: () => 0 });

test('records addresses only for URLs with a DNS name', () => {
  const addresses = newAddresses();
  const urls = [
    'https://A.test:2380',
    'http://10.0.0.9:2380',
    'http://localhost:1',
    'unix://a',
    '?',
  ];
  addresses.connectedFrom(urls, '::ffff:10.0.0.1');
  addresses.connectedFrom(['http://b.test:2380'], 'local');
  expect(addresses.encodeAll()).toBe('conclave-addresses 1\na.test:2380 10.0.0.1\n');
});

test('an address expires ten minutes after its connection has closed', () => {
  const addresses = newAddresses();
  const release = addresses.connectedFrom(['http://a.test:2380'], '10.0.0.1');
  nowMs += 3_600_000;
  release();
  nowMs += 599_000;
  expect([addresses.of('a.test:2380'), addresses.encodeConnected()]).toEqual([['10.0.0.1'], null]);
  nowMs += 1_000;
  expect(addresses.of('a.test:2380')).toEqual([]);
});

test('prefers the address of an open connection, and does not pass on reported addresses', () => {
  const addresses = newAddresses();
  const releaseOld = addresses.connectedFrom(['http://a.test:2380'], '10.0.0.7');
  addresses.connectedFrom(['http://a.test:2380'], '10.0.0.8');
  releaseOld();
  addresses.learn(SAVED);
  expect(addresses.of('a.test:2380')).toEqual(['10.0.0.8', '10.0.0.1', '10.0.0.7']);
  expect(addresses.encodeConnected()).toBe('conclave-addresses 1\na.test:2380 10.0.0.8\n');
});

test('ignores invalid input and bounds its size', () => {
  const addresses = newAddresses();
  addresses.learn('conclave-addresses 2\na.test:2380 10.0.0.1\n');
  addresses.learn(
    'conclave-addresses 1\na.test:2380 b.test\n10.0.0.1:1 10.0.0.2\na/b 10.0.0.1\n\0',
  );
  expect(addresses.encodeAll()).toBe('conclave-addresses 1\n');
  for (let i = 0; i < 300; i++) addresses.learn(`conclave-addresses 1\nm${i}:1 10.0.0.1`);
  expect([addresses.of('m43:1'), addresses.of('m44:1')]).toEqual([[], ['10.0.0.1']]);
});

test('loads the saved addresses, and saves the last of several changes', () => {
  const tasks: (() => void)[] = [];
  const store = new MemoryBlobStore({ yieldTo: (task) => void tasks.push(task) });
  store.replaceSync('addresses', encodeUtf8(SAVED));
  const addresses = newAddresses();
  persistAddresses(addresses, store, NO_PROBE);
  expect(addresses.of('b.test:2380')).toEqual(['fd00::2']);
  for (const last of [2, 3]) addresses.connectedFrom(['http://a.test:2380'], `10.0.0.${last}`);
  while (tasks.length > 0) tasks.shift()?.();
  const saved = decodeUtf8(store.readSync('addresses') as Uint8Array);
  expect(saved).toBe(SAVED.replace('10.0.0.1', '10.0.0.3'));
});
