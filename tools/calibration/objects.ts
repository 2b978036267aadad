/** Prints the `Sizes` of each kind of stored object, cache and queue, as JSON. */
import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { signJwt } from '@conclave/auth';
import { NO_PROBE, ResponseCache, assertDefined, encodeUtf8, peerAt } from '@conclave/base';
import { gatewayOptions } from '@conclave/gateway';
import { type Cache, residentBytes } from '@conclave/memory';
import { TaskQueue } from '@conclave/testkit';
import * as wire from '@conclave/wire';
import { BcryptPasswords } from '../../libs/core/node/src/auth/passwords.js';
import { Access } from '../../libs/core/server/api/src/auth/access.js';
import { TXN_HEAP } from '../../libs/core/server/api/src/quota/write-memory.js';
import { PermissionCache } from '../../libs/core/state/auth/src/permission-cache.js';
import { RecordCache, WriteCache } from '../../libs/core/state/mvcc/src/records/caches.js';
import { RangeCache } from '../../libs/core/state/mvcc/src/records/range-cache.js';
import { LogWriter, Member } from '../../libs/core/state/statemachine/src/testing/member.js';
import { EncodedEvent } from '../../libs/core/state/watch/src/encoded-event.js';
import { EventBacklog } from '../../libs/core/state/watch/src/event-backlog.js';
import { BlockCache, EventBlock } from '../../libs/core/state/watch/src/event-block.js';
import * as readers from '../../libs/gateway/src/cache/permissions.js';
import { SharedEvents, type SharedWatch } from '../../libs/gateway/src/watch/shared-watch.js';
import { readWatchResponse } from '../../libs/gateway/src/watch/watch-messages.js';
import { WatchSharing } from '../../libs/gateway/src/watch/watch-sharing.js';
import { Outlines } from '../../libs/optional/console/insight/src/methods/outlines.js';
import { EventEncoder } from '../../libs/optional/http-api/src/plain/event-encoder.js';
import { KeySelection } from '../../libs/optional/http-api/src/plain/key-selection.js';
import { type Sizes, liveBytes } from './measure.js';

/** It fills V8's tables to three quarters, which is their average. */
const COUNT = 12_288;
const MIB = 2 ** 20;
const RECORD = new Uint8Array(150);

function times(count: number, step: (index: number) => void): void {
  for (let i = 0; i < count; i++) step(i);
}

/** Like a name from a request, the result is a flat string. */
const nameOf = (index: number): string => Buffer.from(`/app/items/${100_000 + index}`).toString();

function permissionOf(index: number): wire.Permission {
  const [key, rangeEnd] = [encodeUtf8(`${nameOf(index)}/`), encodeUtf8(`${nameOf(index)}0`)];
  return { permType: wire.PermissionType.READWRITE, key, rangeEnd };
}

interface StateKind {
  readonly isPacked?: boolean;
  readonly count?: number;
  add(member: Member, log: LogWriter, index: number): unknown;
}

const put =
  (key: (index: number) => string, lease = 0n): StateKind['add'] =>
  (member, log, i) => {
    if (i === 0) member.apply(log.grant(1n));
    member.apply(log.put(key(i), 'v', lease));
  };

const STATE: Readonly<Record<string, StateKind>> = {
  'short keys': { add: put(nameOf) },
  'long keys': { add: put((i) => nameOf(i).padEnd(1_000, 'x')), count: COUNT / 4 },
  'packed keys': { add: put(nameOf), isPacked: true, count: 4 * COUNT },
  'versions of many keys': { add: put((i) => nameOf(i % 1_536)), isPacked: true, count: 2 * COUNT },
  'versions of one key': { add: put(() => 'key'), count: 4 * COUNT },
  leases: {
    add({ machine }, _log, i) {
      if (i === 0) machine.leases.promote(0, 0, 300_000);
      machine.leases.grant(BigInt(i + 1) << 32n, 3_600, 0.5);
    },
  },
  'keys of one lease': { add: put(nameOf, 1n), isPacked: true, count: 4 * COUNT },
  'keys with their own leases': {
    add(member, log, i) {
      member.apply(log.grant(BigInt(i + 1)));
      member.apply(log.put(nameOf(i), 'v', BigInt(i + 1)));
    },
    isPacked: true,
  },
  users: {
    add({ machine: { auth } }, _log, i) {
      const [name, hashedPassword] = [nameOf(i), btoa('h'.repeat(60))];
      auth.change({
        type: 'user-add',
        request: wire.AuthUserAddRequest.create({ name, hashedPassword }),
      });
      auth.change({ type: 'user-grant-role', request: { user: name, role: 'root' } });
    },
  },
  roles: {
    add: ({ machine }, _log, i) =>
      machine.auth.change({ type: 'role-add', request: { name: nameOf(i) } }),
  },
  permissions: {
    add({ machine: { auth } }, _log, i) {
      const name = nameOf(i >> 5);
      auth.change({ type: 'role-add', request: { name } });
      auth.change({ type: 'role-grant-permission', request: { name, perm: permissionOf(i) } });
    },
  },
  'v2 keys': {
    add({ machine }, _log, i) {
      const request = wire.V2Request.create({ method: 'PUT', path: nameOf(i), val: nameOf(i) });
      machine.v2.apply(request);
    },
    count: 2 * COUNT,
  },
  'v2 keys with long paths': {
    add({ machine }, _log, i) {
      const path = Buffer.from(`/${'d'.repeat(500)}/a-long-name-${i}`).toString();
      machine.v2.apply(wire.V2Request.create({ method: 'PUT', path }));
    },
    count: 2 * COUNT,
  },
  tokens: {
    add: ({ machine }, _log, i) =>
      machine.tokens.add(`${randomBytes(8).toString('hex')}.${i}`, 'user', 0.5),
  },
  sessions: {
    add: (member, log, i) => member.apply(log.openSession(BigInt(i + 1))),
    count: COUNT / 2,
  },
  'responses of sessions': {
    add(member, log, i) {
      const [session, sequence] = [BigInt(1 + (i >> 8)), 1 + (i & 255)];
      if (sequence === 1) member.apply(log.openSession(session));
      const header = { session, sequence, lowestUnanswered: 1 };
      member.apply(
        log.message(
          wire.RequestField.DELETE_RANGE,
          wire.DeleteRangeRequest,
          { key: RECORD },
          header,
        ),
      );
    },
  },
};

/** Measures what replacing the state machine frees. Its engine, which stands for the disk, remains. */
function stateSizes({ add, isPacked = false, count = COUNT }: StateKind): Sizes {
  const settings = { cacheBytesMax: 0, ...(isPacked && { smallIndexKeys: 0 }) };
  const [member, log] = [new Member(settings), new LogWriter()];
  const counted = (): number =>
    residentBytes(member.machine.footprint) +
    residentBytes(member.machine.boundedFootprint) +
    (member.machine.v2.history?.bytes ?? 0);
  times(count, (i) => {
    add(member, log, i);
    if (i % 1_024 < 1_023) return;
    // A batch is written only after an entry.
    member.apply(log.empty());
    member.write();
  });
  const full = { counted: counted(), measured: liveBytes() };
  member.machine = new Member(settings).machine;
  return { counted: full.counted - counted(), measured: full.measured - liveBytes() };
}

type Filled = Pick<Cache, 'bytes'>;

function filled<Kind>(cache: Kind, add: (cache: Kind, index: number) => void, count = COUNT): Kind {
  times(count, (i) => add(cache, i));
  return cache;
}

/** Stands for a collaborator of which a cache uses only these fields. */
const stub = <Full>(fields: object): Full => fields as Full;

const HEADER = { clusterId: 1n, memberId: 1n, raftTerm: 2 };

function watchResponse(index: number): Uint8Array {
  const [key, revision] = [encodeUtf8(nameOf(index)), index + 2];
  const kv = wire.KeyValue.create({ key, value: RECORD, modRevision: revision });
  const fields = { header: { ...HEADER, revision }, events: [wire.Event.create({ kv })] };
  return wire.WatchResponse.encode(wire.WatchResponse.create(fields));
}

/** What the state holds must remain when the cache is dropped. */
const retained = {
  cache: null as Filled | null,
  roles: Array.from({ length: 16 }, () => ({
    permissions: Array.from({ length: 1_000 }, (_, i) => permissionOf(i)),
  })),
  member: new Member(),
};

const CACHES: Readonly<Record<string, () => Filled | Promise<Filled>>> = {
  'record cache': () => filled(new RecordCache(64 * MIB), (cache, i) => cache.put(i, 0, RECORD)),
  'write cache': () => filled(new WriteCache(8 * MIB), (cache, i) => cache.add(i, 0, RECORD)),
  'range cache'() {
    const empty = new RangeCache();
    empty.limit(64 * MIB);
    return filled(empty, (cache, i) => cache.add(i, 0, RECORD));
  },
  'response cache': () =>
    filled(new ResponseCache(2 * MIB), (cache, i) => cache.set(encodeUtf8(nameOf(i)), RECORD)),
  'permissions of users': () =>
    filled(
      new PermissionCache(),
      (cache, i) => cache.add(nameOf(i), [{ permissions: [permissionOf(i)] }]),
      COUNT / 4,
    ),
  'permissions of large roles'() {
    const { roles } = retained;
    return filled(
      new PermissionCache(),
      (cache, i) => cache.add(nameOf(i), roles.slice(i, i + 1)),
      16,
    );
  },
  async 'verified passwords'() {
    const bcrypt = { hash: async () => '', compare: async () => true };
    const passwords = new BcryptPasswords(
      { cost: 4, parallel: 64, waitingMax: COUNT },
      NO_PROBE,
      () => bcrypt,
    );
    const verify = (_: unknown, i: number) =>
      new Promise((resolve) =>
        passwords.verify('password', Buffer.from(nameOf(i).padEnd(60)).toString(), resolve),
      );
    await Promise.all(Array.from({ length: COUNT / 2 }, verify));
    return passwords.cache;
  },
  'permissions in a gateway': () =>
    filled(
      new readers.PermissionStore(64 * MIB),
      (store, i) => {
        const batch = new readers.BatchReaders(store);
        batch.add(readers.clientCredentials(new Map([['token', randomBytes(12).toString('hex')]])));
        const { key, rangeEnd } = permissionOf(i);
        batch.resolve(
          wire.ChangesSinceResponse.create({
            readable: [{ readers: [0], bounds: [key, rangeEnd] }],
          }),
        );
      },
      COUNT / 4,
    ),
  'claims of JWTs'() {
    const keys = {
      algorithm: 'RS256',
      sign: () => new Uint8Array(256),
      verify: () => true,
    } as const;
    const machine = { auth: { enabled: true, isEnforced: true, passwordRevision: () => 0 } };
    const access = new Access(stub({ machine }), stub({ jwt: { keys }, wallMs: () => 0 }));
    times(COUNT / 4, (i) => {
      const token = Buffer.from(
        signJwt(keys, { username: nameOf(i), revision: 1, exp: 9 }) ?? '',
      ).toString();
      access.callerOf(stub({ metadata: new Map([['token', token]]), peer: peerAt('test') }));
    });
    return access.cache;
  },
  'event blocks': () =>
    filled(
      new BlockCache(stub({}), 64 * MIB),
      (cache, main) => {
        const event = {
          type: 'put',
          key: 'key',
          main,
          sub: 0,
          kv: new Uint8Array(64 * 1_024),
        } as const;
        return new EventBlock(cache, stub({ prevKv: false }), [new EncodedEvent(stub(event))]);
      },
      64,
    ),
  'unread watch events'() {
    const records = new Uint8Array(COUNT * RECORD.length);
    const events = Array.from({ length: COUNT }, (_, main) => {
      const fields = { type: 'put', key: nameOf(main), main, sub: 0, create: main } as const;
      const event = new EncodedEvent({
        ...fields,
        kv: records.subarray(main * RECORD.length, (main + 1) * RECORD.length),
        previous: null,
      });
      event.encoding(false);
      return event;
    });
    const backlog = new EventBacklog();
    backlog.hold(events, false);
    return Object.assign(backlog, { events });
  },
  'decoded transactions'() {
    const success = Array.from({ length: COUNT }, (_, i) =>
      wire.putOp(encodeUtf8(nameOf(i)), RECORD, 0n),
    );
    const body = wire.TxnRequest.encode(wire.TxnRequest.create({ success }));
    const heapBytes = wire.weighTxn(body, { ...TXN_HEAP, put: 0 });
    const bytes = residentBytes({ heapBytes, nativeBytes: body.buffer.byteLength });
    return Object.assign(wire.TxnRequest.decode(body), { bytes });
  },
  'outlines of the console'() {
    const { machine, tasks } = retained.member;
    const outlines = new Outlines(stub({ machine, nowMs: 0, after() {} }), tasks);
    const level = { prefix: '', delimiter: '', glob: null, parts: [{ key: '', end: null }] };
    times(16, (i) =>
      outlines.request(`${i}`, level, machine.store.revision, { grown: () => false, done() {} }),
    );
    tasks.run();
    return outlines;
  },
  'events of shared watches'() {
    const ports = { scheduler: new TaskQueue(), probe: NO_PROBE };
    const watch = stub<SharedWatch>({ add() {}, size: 1, subscriptions: [] });
    return filled(new WatchSharing(gatewayOptions(1_000), ports, stub({})), (sharing, i) => {
      const bytes = watchResponse(i);
      sharing.add(
        watch,
        new SharedEvents(bytes, assertDefined(readWatchResponse(bytes), 'it is valid')),
      );
    });
  },
  'server-sent events': () =>
    filled(
      new EventEncoder(),
      (encoder, i) => {
        const cursor = {
          position: { ...HEADER, revision: i + 1 },
          partialRevision: 0,
          partialEvents: 0,
        };
        encoder.encode(KeySelection.ofPrefix('/app/'), cursor, watchResponse(i));
      },
      COUNT / 4,
    ).cache,
};

/** Measures what dropping the cache frees. */
async function cacheSizes(fill: () => Filled | Promise<Filled>): Promise<Sizes> {
  await Promise.resolve(fill()).then((cache) => void (retained.cache = cache));
  await setImmediate();
  const [counted, full] = [retained.cache?.bytes ?? 0, liveBytes()];
  retained.cache = null;
  return { counted, measured: full - liveBytes() };
}

async function main(): Promise<void> {
  const sizes: Record<string, Sizes> = {};
  for (const [name, kind] of Object.entries(STATE)) sizes[name] = stateSizes(kind);
  const log = new LogWriter();
  times(COUNT / 2, (i) => retained.member.apply(log.put(nameOf(i).padEnd(1_000, 'x'))));
  for (const [name, fill] of Object.entries(CACHES)) sizes[name] = await cacheSizes(fill);
  console.log(JSON.stringify(sizes));
}

void main();
