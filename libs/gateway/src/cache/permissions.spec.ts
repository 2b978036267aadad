import { encodeUtf8 } from '@conclave/base';
import { ChangesSinceResponse } from '@conclave/wire';
import {
  BatchReaders,
  type ClientCredentials,
  PermissionStore,
  READERS_BYTES_MAX,
  clientCredentials,
} from './permissions.js';

const client = (token: string): ClientCredentials => clientCredentials(new Map([['token', token]]));

function batchOf(store: PermissionStore, ...tokens: string[]): BatchReaders {
  const batch = new BatchReaders(store);
  for (const token of tokens) expect(batch.add(client(token))).toBe(true);
  return batch;
}

/** The leader reports that `readers` may read the ranges between `bounds`. */
function response(authVersion: number, accepted: number[], readers: number[], ...bounds: string[]) {
  const readable = [{ readers, bounds: bounds.map(encodeUtf8) }];
  return ChangesSinceResponse.create({
    authVersion,
    accepted: Uint8Array.from(accepted),
    readable,
  });
}

/** Stores that each client may read [a, b) at auth version 1. */
function learn(store: PermissionStore, ...tokens: string[]): void {
  for (const token of tokens) batchOf(store, token).resolve(response(1, [1], [0], 'a', 'b'));
}

const stored = (store: PermissionStore, ...tokens: string[]): string[] =>
  tokens.filter((token) => store.get(client(token).id) !== undefined);

test('credentials contain only the metadata that identifies a client', () => {
  const metadata = new Map(Object.entries({ token: 't', hasleader: 'true' }));
  expect(clientCredentials(metadata).metadata).toEqual(['token', 't']);
});

describe('a batch', () => {
  test('allows the keys from the start of each range up to its end', () => {
    const batch = batchOf(new PermissionStore(1e6), 'ann');
    batch.resolve(response(1, [1], [0], 'b', 'd', 'f'));
    const allowed = [...'abcdefg'].filter((key) => batch.allows(0, encodeUtf8(key)));
    expect(allowed.join('')).toBe('bcfg');
  });

  test.each([
    ['accepts the client at the same auth version', response(1, [1], []), true],
    ['rejects the client', response(1, [0], []), false],
    ['omits the client', response(1, [], []), false],
    ['has another auth version', response(2, [1], []), false],
  ])('uses stored permissions only if they are valid: the leader %s', (_how, sent, isAllowed) => {
    const store = new PermissionStore(1e6);
    learn(store, 'ann');
    const batch = batchOf(store, 'ann');
    batch.resolve(sent);
    expect(batch.allows(0, encodeUtf8('a'))).toBe(isAllowed);
  });

  test('allows nothing to a client without permissions, and ignores unknown readers', () => {
    const batch = batchOf(new PermissionStore(1e6), 'ann', 'eve', 'ann');
    batch.resolve(response(1, [1, 1], [2, 0], 'a'));
    const allowed = [0, 1, 2, 3].map((index) => batch.allows(index, encodeUtf8('a')));
    expect(allowed).toEqual([true, false, true, false]);
  });

  test('sends each client once with its stored auth version, and then accepts no others', () => {
    const store = new PermissionStore(1e6);
    learn(store, 'ann');
    const batch = batchOf(store, 'ann', 'eve', 'ann');
    expect(batch.seal()).toEqual([
      { metadata: ['token', 'ann'], authVersion: 1 },
      { metadata: ['token', 'eve'], authVersion: 0 },
    ]);
    expect([batch.add(client('eve')), batch.add(client('bob'))]).toEqual([true, false]);
  });

  test('is limited to 1,024 clients', () => {
    const batch = new BatchReaders(new PermissionStore(0));
    for (let i = 0; i < 1_025; i++) batch.add({ ...client(`${i}`), bytes: 1 });
    expect(batch.seal()).toHaveLength(1_024);
  });

  test('is limited by the size of the credentials', () => {
    const rest = READERS_BYTES_MAX - client('ann').bytes - client('').bytes;
    const batch = batchOf(new PermissionStore(0), 'ann');
    const added = [rest + 1, rest].map((length) => batch.add(client('x'.repeat(length))));
    expect(added).toEqual([false, true]);
  });
});

describe('the permission store', () => {
  /** Four objects: the entry, the permissions and two bounds of one byte. */
  const ENTRY_BYTES = 4 * 208 + 2 + client('1').id.length;

  test('evicts the least recently stored entries at its size limit', () => {
    const store = new PermissionStore(2 * ENTRY_BYTES);
    learn(store, '1', '2', '1', '3');
    expect(stored(store, '1', '2', '3')).toEqual(['1', '3']);
    learn(store, 'longer');
    expect(stored(store, '1', '3', 'longer')).toEqual(['longer']);
  });

  test('does not exceed its limit by a byte', () => {
    const store = new PermissionStore(2 * ENTRY_BYTES - 1);
    learn(store, '1', '2');
    expect(stored(store, '1', '2')).toEqual(['2']);
  });

  test('has its whole capacity after it is cleared', () => {
    const store = new PermissionStore(2 * ENTRY_BYTES);
    learn(store, '1');
    store.clear();
    expect(stored(store, '1')).toEqual([]);
    learn(store, '2', '3');
    expect(stored(store, '2', '3')).toEqual(['2', '3']);
  });
});
