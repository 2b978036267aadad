/** The heaviest requests of each kind that the default limits allow. */
import { strict as assert } from 'node:assert';
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import type { Random } from '@conclave/base';
import {
  AuthService,
  EtcdError,
  KvService,
  LeaseService,
  MaintenanceService,
  type RangeRequest,
  SortOrder,
  SortTarget,
  TxnRequest,
} from '@conclave/wire';
import {
  bytesOf,
  exists,
  nested,
  put,
  range,
  times,
} from '../../../apps/e2e/src/testing/extreme/shape-data.js';
import { Leak, forEachConcurrently } from '../../../apps/e2e/src/testing/leaks/leak.js';
import { TXN_PUTS } from '../../../apps/e2e/src/testing/leaks/stored-leaks.js';
import { until } from '../../../apps/e2e/src/testing/process.js';
import { type LoadClient, type Results, SLOW_READER_MS } from './clients.js';
import type { Containers, Server } from './containers.js';
import { type StoredMix, addRole, addUser, putAll } from './stored-mix.js';

export interface Load {
  readonly containers: Containers;
  /** The member or gateway that receives the load. */
  readonly server: Server;
  readonly clients: readonly LoadClient[];
  /** A few clients with a long deadline. */
  readonly patientClients: readonly LoadClient[];
  /** A client of the member with a long deadline. Its requests must succeed. */
  readonly operator: LoadClient;
  readonly mix: StoredMix;
  readonly random: Random;
  readonly results: Results;
}

export interface Phase {
  /** Stores what the phase reads, before the members are filled. */
  readonly store?: (operator: LoadClient, mib: number) => Promise<unknown>;
  /** Overrides how full the members are at the start. */
  readonly fullness?: number;
  /** Overrides `CLIENTS`. */
  readonly clients?: number;
  readonly needsAuth?: true;
  /** The history is compacted afterward, which frees the deleted keys. */
  readonly deletes?: true;
  /** It raises the NOSPACE alarm, which stops the bystander's writes, and runs on one path only. */
  readonly raisesAlarm?: true;
  run(load: Load): Promise<unknown>;
}

export const CLIENTS = 300;
const KIB = 1024;
/** Incompressible, and just below the default of `--max-request-bytes`. */
export const LARGE = createHash('shake256', { outputLength: 1_530 * KIB }).digest();
/** From 64 KiB, a response is produced at the client's speed. */
const VALUE_BYTES = 63 * KIB;
/** A list of these keys has 12 MB. */
const LISTED_KEYS = 100_000;
const USERS = 3_000;
const PERMISSIONS = 1_000;
const WATCHED_KEYS = 30;
/** The most that `/api/txn` accepts in every case. */
const HTTP_TXN_PUTS = 125;

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const slice = (i: number, length: number): Buffer => LARGE.subarray(i, i + length);
const under = (prefix: string): { key: Buffer; rangeEnd: Buffer } => ({
  key: bytesOf(`${prefix}/`),
  rangeEnd: bytesOf(`${prefix}0`),
});
const repeat = (n: number, run: (i: number) => Promise<unknown>): Promise<void> =>
  forEachConcurrently(times(n, Number), run);

type Request = (client: LoadClient, i: number, load: Load) => Promise<unknown>;

/** Every client sends `each` requests at once. `i` numbers the requests of all clients. */
function burst(load: Load, each: number, request: Request): Promise<unknown> {
  const { clients, results } = load;
  const send = (i: number): Promise<boolean> =>
    results.count(request(clients[i % clients.length]!, i, load));
  return Promise.all(times(each * clients.length, send));
}

const bursts = (each: number, request: Request): Phase => ({
  run: (load) => burst(load, each, request),
});

/** A quarter of the clients use WebSocket. */
const mixedTransport = (i: number): 'call' | 'websocket' => (i % 4 === 0 ? 'websocket' : 'call');

/** Either the most bytes with full branches, or the most operations that nesting allows. */
function wideTxn(i: number, random: Random): TxnRequest {
  const key = (j: number): Buffer => bytesOf(`txn/${i % 4}/${j}`);
  const reads = (n: number): TxnRequest['success'] => times(n, (j) => range({ key: key(-j - 1) }));
  if (random.chance(0.25)) {
    const inner = times(TXN_PUTS / 2 - 1, () => nested({ success: reads(TXN_PUTS / 2) }));
    return TxnRequest.create({ success: [put({ key: key(0) }), ...inner] });
  }
  return TxnRequest.create({
    compare: times(TXN_PUTS, (j) => exists({ key: key(-j - 1) })),
    success: reads(TXN_PUTS),
    failure: times(TXN_PUTS, (j) => put({ key: key(j), value: slice(j * 11 * KIB, 11 * KIB) })),
  });
}

/** Omits the wrappers of one-of fields and the default values, and encodes bytes. */
function jsonValue(value: unknown): unknown {
  if (value instanceof Uint8Array) return value.length > 0 ? base64(value) : undefined;
  if (typeof value !== 'object' || value === null) return value || undefined;
  if (Array.isArray(value)) return value.map(jsonValue);
  const { request, targetUnion, ...rest } = value as Record<string, object>;
  const fields = Object.entries({ ...rest, ...request, ...targetUnion });
  const named = fields.filter(([name]) => name !== '$case');
  return Object.fromEntries(named.map(([name, one]) => [name, jsonValue(one)]));
}

const toJson = (message: unknown): string => JSON.stringify(jsonValue(message));

/** The clients share a few bodies, because encoding hundreds would block the bystander in this process. */
const postsOf = (path: string, bodyOf: (i: number, random: Random) => string): Phase => ({
  run(load) {
    const bodies = times(12, (i) => bytesOf(bodyOf(i, load.random)));
    return burst(load, 1, (client, i) => client.http('POST', path, bodies[i % bodies.length]));
  },
});

const mediumPut = (i: number, random: Random): { key: Buffer; value: Buffer } => ({
  key: bytesOf(`medium/${i % 100}`),
  value: slice(i, KIB + random.below(VALUE_BYTES)),
});

const WRITES: Record<string, Phase> = {
  'puts-grpc': bursts(1, (client, i) =>
    client.call(KvService.put, { key: bytesOf(`put/${i}`), value: LARGE }),
  ),
  'puts-http': bursts(1, (client, i) => client.http('PUT', `/api/keys/put/${i}`, LARGE)),
  'puts-json': postsOf('/v3/kv/put', (i) => toJson({ key: bytesOf(`put/${i}`), value: LARGE })),
  // The length of these bodies is unknown, and they wait for a login.
  'puts-chunked': {
    needsAuth: true,
    run(load) {
      const json = bytesOf(toJson({ key: bytesOf('put/json'), value: LARGE }));
      const headers = {
        authorization: `Basic ${btoa('root:root')}`,
        'transfer-encoding': 'chunked',
      };
      return burst(load, 1, (client, i) =>
        i % 2 === 0
          ? client.http('POST', '/v3/kv/put', json, headers)
          : client.http('PUT', `/api/keys/put/${i}`, LARGE, headers),
      );
    },
  },
  // Members hold v2 values in memory, so all clients write one key.
  'puts-v2': {
    async run(load) {
      const { random } = load;
      const [plain, escaped] = ['v', '%3C'].map((one) =>
        bytesOf(`value=${one.repeat(LARGE.length)}`),
      );
      await burst(load, 1, (client) =>
        client.http('PUT', '/v2/keys/put', random.chance(0.1) ? escaped : plain),
      );
    },
  },
  'puts-websocket': bursts(1, (client, i) =>
    client.websocket(KvService.put, { key: bytesOf(`put/${i}`), value: LARGE }),
  ),
  'txns-grpc': bursts(1, (client, i, { random }) => client.call(KvService.txn, wideTxn(i, random))),
  'txns-json': postsOf('/v3/kv/txn', (i, random) => toJson(wideTxn(i, random))),
  'txns-http': postsOf('/api/txn', (i) => {
    const keys = times(HTTP_TXN_PUTS, (j) => `txn/${i % 4}/${j}`);
    return JSON.stringify({
      if: keys.map((key) => ({ key: `${key}.absent`, revision: null })),
      put: keys.map((key, j) => ({ key, valueBase64: base64(slice(j * 11 * KIB, 11 * KIB)) })),
    });
  }),
  'txns-websocket': bursts(1, (client, i, { random }) =>
    client.websocket(KvService.txn, wideTxn(i, random)),
  ),
  medium: bursts(40, (client, i, { random }) =>
    client[mixedTransport(i)](KvService.put, mediumPut(i, random)),
  ),
  // Together, the queued reads would exceed the free memory.
  connections: {
    clients: 4 * CLIENTS,
    ...bursts(8, (client, i, { random }) => client.call(KvService.put, mediumPut(i, random))),
  },
  tiny: bursts(200, (client, i, { random }) => {
    const [key, transport] = [bytesOf(`tiny/${i % 100}`), mixedTransport(i)];
    if (random.chance(0.5)) return client[transport](KvService.range, { key });
    return client[transport](KvService.put, { key, value: key });
  }),
};

function storeList(operator: LoadClient): Promise<void> {
  return repeat(LISTED_KEYS / 100, (txn) => {
    const puts = times(100, (j) => ({
      key: bytesOf(`list/${txn}/${j}`),
      value: slice(txn + j, 96),
    }));
    return putAll(operator, puts);
  });
}

/** Lists differ in their limit, so that a gateway cannot share one read among them. */
function listRequest(i: number, random: Random): Partial<RangeRequest> {
  const sorted = { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.DESCEND };
  return { ...under('list'), limit: LISTED_KEYS - i, ...(random.chance(0.05) && sorted) };
}

/** The lists of all clients share the CPU and may all time out, so a few that must finish go first. */
const lists = (list: Request): Phase => ({
  store: storeList,
  async run(load) {
    await burst({ ...load, clients: load.patientClients }, 1, list);
    assert.equal(load.results.counts['timed out'], 0, 'a list with a long deadline has timed out');
    assert.ok(load.results.counts.ok > 0, 'every list with a long deadline was refused');
    await burst(load, 1, list);
  },
});

/** The values add up to more than the memory limit. */
const valuesPerClient = (mib: number): number => mib / 16;

function storeValues(operator: LoadClient, mib: number): Promise<void> {
  return repeat(CLIENTS * valuesPerClient(mib), (i) =>
    operator.call(KvService.put, { key: bytesOf(`value/${i}`), value: slice(i, VALUE_BYTES) }),
  );
}

const gets = (get: (client: LoadClient, key: string, i: number) => Promise<unknown>): Phase => ({
  store: storeValues,
  run: (load) =>
    burst(load, valuesPerClient(load.containers.configuration.mib), (client, i) =>
      get(client, `value/${i}`, i),
    ),
});

const READS: Record<string, Phase> = {
  backup: {
    store: storeValues,
    async run(load) {
      const file = `${load.containers.programs}/backup.db`;
      await load.containers.cli(load.server, 'snapshot', 'save', file);
      load.results.counts.ok++;
      rmSync(file);
      await burst(load, 1, (client, i) =>
        client.download(MaintenanceService.snapshot, {}, i % 2 === 0 ? 'slow' : 'fast'),
      );
    },
  },
  'lists-grpc': lists((client, i, { random }) => {
    const request = listRequest(i, random);
    if (i % 20 === 0) return client.websocket(KvService.range, request);
    return client.download(KvService.range, request, i % 4 === 1 ? 'slow' : 'fast');
  }),
  'lists-http': lists((client, i, { random }) =>
    i % 2 === 0
      ? client.http('POST', '/v3/kv/range', toJson(listRequest(i, random)))
      : client.http('GET', '/api/list?prefix=list/'),
  ),
  'lists-v2': bursts(1, (client) => client.http('GET', '/v2/keys/mix?recursive=true')),
  gets: gets((client, key, i) =>
    i % 30 === 1
      ? client.http('GET', `/api/keys/${key}`)
      : client[mixedTransport(i)](KvService.range, { key: bytesOf(key) }),
  ),
  'slow-gets': gets((client, key) =>
    client.download(KvService.range, { key: bytesOf(key) }, 'slow'),
  ),
  watchers: {
    // Each watcher receives one event from the history, and a later one with the previous value.
    async run(load) {
      const key = (i: number): Buffer => bytesOf(`watched/${i % WATCHED_KEYS}`);
      const write = (i: number) => load.operator.call(KvService.put, { key: key(i), value: LARGE });
      const { header } = await write(0);
      for (let i = 1; i < WATCHED_KEYS; i++) await write(i);
      const watching = burst(load, 1, (client, i, { random }) => {
        const watcher = { key: key(i), startRevision: header!.revision, prevKv: true };
        return client.watch([watcher], { events: 2, delayMs: random.pick([0, SLOW_READER_MS]) });
      });
      for (let i = 0; i < WATCHED_KEYS; i++) await load.results.count(write(i));
      await watching;
    },
  },
  users: {
    needsAuth: true,
    async store(operator) {
      const prefixes = times(PERMISSIONS, (i) => `team/${i}`);
      await addRole(operator, 'shared', prefixes);
      await repeat(USERS, (i) => addUser(operator, `user${i}`, 'shared'));
    },
    ...bursts(USERS / CLIENTS, async (client, i) => {
      const name = `user${i}`;
      const { token } = await client.call(AuthService.authenticate, { name, password: name });
      const key = bytesOf(`team/${i % PERMISSIONS}/key`);
      await client.call(KvService.range, { key }, new Map([['token', token]]));
    }),
  },
};

export async function compact(operator: LoadClient, mix: StoredMix): Promise<void> {
  const { header } = await operator.call(KvService.put, { key: bytesOf('compacted') });
  await operator.call(KvService.compact, { revision: header!.revision, physical: true });
  mix.forget('versions');
}

const REMOVALS: Record<string, Phase> = {
  deletes: {
    fullness: 0.95,
    deletes: true,
    async run(load) {
      const bound = (share: number): Buffer =>
        bytesOf(
          `mix/long/${Math.floor(share * 0xffff)
            .toString(16)
            .padStart(4, '0')}`,
        );
      const remove = (client: LoadClient, from: number, to: number): Promise<unknown> =>
        client.call(KvService.deleteRange, { key: bound(from), rangeEnd: bound(to) });
      // Find the largest delete that is accepted. All clients then share the remaining keys.
      let share = 0.9;
      while (share > 0.01 && !(await load.results.count(remove(load.clients[0]!, 0, share))))
        share *= 0.9;
      await burst(load, 1, (client, i) => remove(client, i / CLIENTS, (i + 1) / CLIENTS));
      load.mix.forget('long');
    },
  },
  revocations: {
    deletes: true,
    async run({ clients, mix, results }) {
      const revocations = mix.leases
        .splice(0)
        .map((ID, i) =>
          results.count(clients[i % CLIENTS]!.call(LeaseService.leaseRevoke, { ID })),
        );
      mix.forget('leases', 'leased');
      await Promise.all(revocations);
    },
  },
  compaction: {
    async run(load) {
      const read: Request = (client) =>
        client.call(KvService.range, { ...under('mix'), limit: 500 });
      await Promise.all([compact(load.operator, load.mix), burst(load, 2, read)]);
    },
  },
};

async function fillUntilAlarm({ containers, mix, operator, server }: Load): Promise<void> {
  for (const error of await new Leak(() => mix.add(operator, 'long')).untilRefused(4))
    assert.ok(error.startsWith(EtcdError.NO_SPACE), error);
  await until('the alarm', async () =>
    /NOSPACE/.test(await containers.cli(server, 'alarm', 'list')),
  );
}

/** Clears the alarm, and then stores 10 MB more, which would raise it again on a full member. */
async function disarm({ containers, mix, operator, results, server }: Load): Promise<void> {
  await containers.cli(server, 'alarm', 'disarm');
  for (let i = 0; i < 100; i++, results.counts.ok++) await mix.add(operator, 'long');
}

const FULL_MEMBER: Record<string, Phase> = {
  empty: {
    raisesAlarm: true,
    async run(load) {
      await fillUntilAlarm(load);
      await load.containers.cli(load.server, 'del', '--prefix', 'mix/', '--batch-and-compact');
      const { count } = await load.operator.call(KvService.range, { ...under('mix'), limit: 1 });
      assert.equal(count, 0, `${count} keys remain`);
      await disarm(load);
    },
  },
  // It is last, because it leaves the members with a higher limit.
  resize: {
    raisesAlarm: true,
    fullness: 0,
    async run(load) {
      const { members, configuration } = load.containers;
      await fillUntilAlarm(load);
      for (const member of members) await member.resize(configuration.mib + 128);
      await disarm(load);
    },
  },
};

/** The reads come first, while the database is small enough for a quick backup. */
export const PHASES = { ...READS, ...WRITES, ...REMOVALS, ...FULL_MEMBER };
