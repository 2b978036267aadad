import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeUtf8 } from '@conclave/base';
import { V2Request } from '@conclave/wire';
import { V2Listing } from './listing.js';
import { V2StoreError } from './types.js';
import { V2Store } from './store.js';
import { applyEtcdRequest, readEtcdStore } from './etcd-store.js';

const S = 1_000_000_000n;
/** The `data` of a `member/snap` file written by etcd 3.4. */
const SAVED = readFileSync(join(__dirname, '../testdata/etcd-3.4-store.json'), 'utf8');
/** That etcd's later response to a recursive, sorted GET, and its X-Etcd-Index. */
const LATER = {
  index: 14,
  reply:
    '{"action":"get","node":{"dir":true,"nodes":[{"key":"/app","dir":true,"nodes":[{"key":"/app/hosts",' +
    '"dir":true,"expiration":"2027-01-14T20:23:05.160137767Z","ttl":1999997,"nodes":[{"key":' +
    '"/app/hosts/one","value":"1","expiration":"2027-01-03T06:36:24.949727868Z","ttl":999996,' +
    '"modifiedIndex":5,"createdIndex":5}],"modifiedIndex":5,"createdIndex":5}],"modifiedIndex":4,' +
    '"createdIndex":4},{"key":"/queue","dir":true,"nodes":[{"key":"/queue/00000000000000000008","value":' +
    '"first","modifiedIndex":8,"createdIndex":8},{"key":"/queue/00000000000000000013","value":"late",' +
    '"modifiedIndex":13,"createdIndex":13}],"modifiedIndex":8,"createdIndex":8}]}}',
};

function read(json = SAVED): V2Store {
  const store = readEtcdStore(json);
  if (typeof store === 'string') throw new Error(store);
  return store;
}

test('a snapshot plus later WAL requests yields the same listing as etcd', () => {
  const store = read();
  expect(store.index).toBe(10);
  const nowNs = 1_797_958_189n * S;
  const log: Partial<V2Request>[] = [
    { method: 'PUT', path: '/1/app/name', val: 'c', prevIndex: 4 },
    { method: 'PUT', path: '/1/app/name', val: 'late', expiration: nowNs - S },
    { method: 'POST', path: '/1/queue', val: 'late' },
    { method: 'SYNC', time: nowNs },
  ];
  for (const request of log) applyEtcdRequest(store, V2Request.create(request));
  const root = store.nodeAt('/');
  if (root instanceof V2StoreError) throw new Error('the root is missing');
  let reply = '';
  const options = { isRecursive: true, isSorted: true, nowNs };
  new V2Listing(options, { yieldTo: (task) => task() }, (event) => {
    reply = decodeUtf8(event as Uint8Array);
  }).start(root);
  expect([store.index, reply]).toEqual([LATER.index, LATER.reply]);
  expect(store.counts).toMatchObject({ setsSuccess: 7, createSuccess: 3, expireCount: 1 });
});

test("a wait can resume from an index in etcd's events", () => {
  const store = read();
  const find = (path: string, since: number): unknown => {
    const found = store.window.find(store.queryOf(V2Request.create({ path, since })));
    return found === null || found instanceof V2StoreError ? found : decodeUtf8(found.json);
  };
  expect(find('/app/name', 1)).toBe(
    '{"action":"set","node":{"key":"/app/name","value":"\\u003ca ",' +
      '"modifiedIndex":4,"createdIndex":4}}',
  );
  expect(find('/old/1', 10)).toContain('"action":"delete","node":{"key":"/old","dir":true');
  expect(find('/app/name', 5)).toBeNull();
});

test('member changes advance the index without changing keys', () => {
  const store = read();
  const { bytes } = store;
  applyEtcdRequest(store, V2Request.create({ method: 'PUT', path: '/0/version', val: '3.4.0' }));
  expect([store.index, store.bytes]).toEqual([11, bytes]);
});

test.each(['', 'null', '{}', '{"Root":{"Children":null},"CurrentIndex":1}', SAVED.slice(0, 4_000)])(
  'rejects an invalid store: %.20s',
  (json) => {
    expect(readEtcdStore(json)).toMatch(/^not a valid etcd v2 store: /);
  },
);
