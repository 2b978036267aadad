/**
 * Imports from a real state machine, whose engine and history are read as a migration reads them.
 */
import { EMPTY_BYTES, type EngineRow, Random, crc32c, encodeUtf8 } from '@conclave/base';
import { encodeKeyRevision } from '@conclave/bbolt';
import type { HistoryEvent } from '@conclave/mvcc';
import {
  ClusterMemberAttrSetRequest,
  type Entry,
  EventType,
  FeatureSet,
  ImportRequest,
  ImportResponse,
  ImportStep,
  ImportUsers,
  ImportVersion,
  KeyValue,
  Lease,
  Permission,
  RequestField,
  Role,
  User,
} from '@conclave/wire';
import { Feature } from '../features.js';
import { LogWriter, Member } from '../testing/member.js';
import type { Applied } from '../types.js';

const ID = 'a copy';

function codeOf({ result }: Applied): string {
  return result.ok ? 'ok' : result.code;
}

/** The target cluster. Every entry is applied by two members, one of which restarts at times. */
class Target {
  readonly log = new LogWriter();
  readonly steady = new Member();
  readonly restarted = new Member({ cacheBytesMax: 4_096 });

  constructor(feature: number = Feature.IMPORT) {
    this.add(this.log.add(1n));
    this.add(
      this.log.message(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest, {
        memberID: 1n,
        memberAttributes: { name: 'm1', clientUrls: [] },
        feature,
      }),
    );
    this.add(this.log.message(RequestField.FEATURE_SET, FeatureSet, { feature }));
  }

  add(entry: Entry): Applied {
    this.restarted.apply(entry);
    return this.steady.apply(entry);
  }

  step(fields: Partial<ImportRequest>): Applied {
    this.write();
    return this.add(this.log.message(RequestField.IMPORT, ImportRequest, { id: ID, ...fields }));
  }

  write(): void {
    for (const member of [this.steady, this.restarted]) member.write();
  }

  restart(): void {
    this.restarted.write();
    this.restarted.load();
  }

  hashKv(): string {
    return hashKvOf(this.steady);
  }
}

function hashKvOf(member: Member): string {
  let text = 'nothing';
  member.machine.store.hashKv(0, (result) => {
    if (result.ok) text = `${result.hash} at ${result.revision}, ${result.compactRevision}`;
  });
  member.write();
  member.tasks.run();
  return text;
}

/** Returns the versions in the source's engine, as its snapshot would contain them. */
function storedVersions(source: Member): ImportVersion[] {
  source.write();
  const found: ImportVersion[] = [];
  const take = (rows: readonly EngineRow[]): void => {
    for (const { key, value } of rows) {
      const view = new DataView(key.buffer, key.byteOffset, key.length);
      const main = Number(view.getBigUint64(1));
      const kv = { ...KeyValue.decode(value), modRevision: main };
      found.push({ kv, sub: Number(view.getBigUint64(10)) });
    }
  };
  const [lo, hi] = [encodeUtf8('v'), encodeUtf8('w')];
  source.engine.scan(lo, hi, 1_000, (_failure, rows) => take(rows));
  source.tasks.run();
  return found;
}

function watched({ type, main, sub, kv }: HistoryEvent): ImportVersion {
  const decoded = KeyValue.decode(kv);
  expect(decoded.modRevision).toBe(main);
  expect(decoded.version > 0).toBe(type === 'put' && EventType.PUT === 0);
  return { kv: decoded, sub };
}

/** Returns the events of a watch that starts at `lo`. */
function eventsFrom(source: Member, lo: number): ImportVersion[] {
  let found: ImportVersion[] | null = null;
  const query = { lo, ranges: [{ key: '', end: null }], limit: 1_000, prevKv: false };
  source.machine.store.history(query, (result) => {
    if (result.ok) found = result.events.map(watched);
  });
  source.tasks.run();
  return found ?? [];
}

function cutAtRandom<T>(all: readonly T[], random: Random, max: number): T[][] {
  const batches: T[][] = [];
  for (let at = 0; at < all.length;) {
    const n = 1 + random.below(max);
    batches.push(all.slice(at, at + n));
    at += n;
  }
  return batches;
}

function changeAtRandom(source: Member, log: LogWriter, random: Random, n: number): void {
  for (let i = 0; i < n; i++) {
    const key = `k${random.below(30)}`;
    const kind = random.below(10);
    if (kind < 6) source.apply(log.put(key, `v${i}`, random.below(4) === 0 ? 7n : 0n));
    else if (kind < 8) source.apply(log.delete(key));
    else if (kind === 8) source.apply(log.revoke(7n));
    source.apply(log.grant(7n));
  }
}

const SEED = Number(process.env['SEED'] ?? 1);

test.each([SEED, SEED + 1, SEED + 2, SEED + 3])(
  'the target equals the source after copying and following, across restarts (SEED=%i)',
  (seed) => {
    const random = new Random(seed);
    const source = new Member({ compactionBatchRows: 7 });
    const theirs = new LogWriter();
    source.apply(theirs.grant(7n));
    changeAtRandom(source, theirs, random, 200);
    const compacted = random.below(2) === 0 ? -1 : source.machine.store.revision - random.below(90);
    if (compacted > 0) {
      source.apply(theirs.compact(compacted));
      // The snapshot may be taken during the compaction.
      for (let i = random.below(8); i > 0; i--) source.machine.store.compactionStep();
    }
    const target = new Target();
    expect(codeOf(target.step({ step: ImportStep.BEGIN }))).toBe('ok');
    const leases = [Lease.create({ ID: 7n, TTL: 60 })];
    for (const versions of cutAtRandom(storedVersions(source), random, 40)) {
      expect(codeOf(target.step({ step: ImportStep.COPY, leases, versions }))).toBe('ok');
      if (random.below(3) === 0) target.restart();
      // Retry the step, as after a lost response.
      if (random.below(3) === 0) target.step({ step: ImportStep.COPY, versions });
    }
    target.step({ step: ImportStep.OPEN, compactRevision: compacted });
    expect(target.hashKv()).toBe(hashKvOf(source));

    for (let round = 0; round < 3; round++) {
      const from = source.machine.store.revision + 1;
      changeAtRandom(source, theirs, random, 50);
      for (const versions of cutAtRandom(eventsFrom(source, from), random, 12)) {
        // Extend the batch to the end of its last revision.
        const last = versions.at(-1)?.kv?.modRevision ?? 0;
        const rest = eventsFrom(source, last).filter(({ kv }) => kv?.modRevision === last);
        const whole = versions.filter(({ kv }) => kv?.modRevision !== last).concat(rest);
        expect(codeOf(target.step({ step: ImportStep.FOLLOW, versions: whole }))).toBe('ok');
      }
      if (random.below(2) === 0) target.restart();
      for (const member of [target.steady, target.restarted]) member.compactAll();
      expect(target.hashKv()).toBe(hashKvOf(source));
      const keys = [...source.machine.leases.attached(7n)].sort();
      expect([...target.restarted.machine.leases.attached(7n)].sort()).toEqual(keys);
    }
    expect(target.restarted.hash()).toBe(target.steady.hash());
  },
);

describe('import steps', () => {
  const put = (key: string, main: number, version = 1, create = main): ImportVersion => {
    const kv = { key: encodeUtf8(key), value: encodeUtf8('v'), lease: 0n, version };
    return { kv: { ...kv, createRevision: create, modRevision: main }, sub: 0 };
  };

  test('are unknown below the feature number', () => {
    const target = new Target(Feature.AUTH);
    expect(codeOf(target.step({ step: ImportStep.BEGIN }))).toBe('unknown-request');
  });

  test('do not overwrite a cluster that has been written to', () => {
    const written = new Target();
    written.add(written.log.put('a'));
    written.add(written.log.delete('a'));
    expect(codeOf(written.step({ step: ImportStep.BEGIN }))).toBe('import-not-empty');
    const leased = new Target();
    leased.add(leased.log.grant(5n));
    expect(codeOf(leased.step({ step: ImportStep.BEGIN }))).toBe('import-not-empty');
  });

  test('block writes until END, and a session can retry a blocked write', () => {
    const target = new Target();
    target.add(target.log.openSession(9n));
    const requested = { session: 9n, sequence: 1, lowestUnanswered: 1 };
    target.step({ step: ImportStep.BEGIN });
    expect(codeOf(target.add(target.log.put('a', 'v', 0n, requested)))).toBe('importing');
    target.step({ step: ImportStep.COPY, versions: [put('b', 5)] });
    target.step({ step: ImportStep.OPEN });
    for (const entry of [target.log.grant(5n), target.log.compact(2), target.log.delete('b')]) {
      expect(codeOf(target.add(entry))).toBe('importing');
    }
    expect(codeOf(target.step({ step: ImportStep.END, revision: 4 }))).toBe('import-order');
    expect(codeOf(target.step({ step: ImportStep.END, revision: 5 }))).toBe('ok');
    expect(codeOf(target.add(target.log.put('a', 'v', 0n, requested)))).toBe('ok');
    expect(target.steady.machine.store.revision).toBe(6);
    expect(codeOf(target.step({ step: ImportStep.FOLLOW }))).toBe('import-unknown');
  });

  test('reject an inconsistent revision without changing anything', () => {
    const target = new Target();
    target.step({ step: ImportStep.BEGIN });
    target.step({ step: ImportStep.COPY, versions: [put('b', 5)] });
    target.step({ step: ImportStep.OPEN });
    const wrong = [put('b', 7, 2, 5), put('b', 6, 3, 5), put('b', 6), put('c', 6, 2, 5)];
    for (const version of wrong) {
      const applied = target.step({ step: ImportStep.FOLLOW, versions: [version] });
      expect(codeOf(applied)).toBe('import-order');
    }
    const gone = { ...put('c', 6, 0), sub: 0 };
    expect(codeOf(target.step({ step: ImportStep.FOLLOW, versions: [gone] }))).toBe('import-order');
    expect(target.steady.machine.store.revision).toBe(5);
    const versions = [put('b', 5), put('b', 6, 2, 5), put('a', 7)];
    const applied = target.step({ step: ImportStep.FOLLOW, versions });
    expect(applied.events.map(({ key, main }) => `${key}${main}`)).toEqual(['b6', 'a7']);
  });

  describe('the marker of a revision bump', () => {
    const BUMPED = 16_000_000_005;
    const marker = (modRevision: number, fields: Partial<KeyValue> = {}): ImportVersion => ({
      kv: KeyValue.create({ modRevision, ...fields }),
      sub: 0,
    });
    const copy = (target: Target, ...versions: ImportVersion[]): string => {
      target.step({ step: ImportStep.BEGIN });
      return codeOf(target.step({ step: ImportStep.COPY, versions }));
    };

    test('is stored as etcd stores it, and survives restarts and compaction', () => {
      const target = new Target(Feature.IMPORT_BUMP_MARKER);
      expect(copy(target, marker(1_000), marker(BUMPED))).toBe('ok');
      target.restart();
      expect(codeOf(target.step({ step: ImportStep.OPEN, compactRevision: BUMPED }))).toBe('ok');
      // HashKV covers the bucket name, then the revision and the (empty) record of the last marker.
      const hash = crc32c(encodeKeyRevision(BUMPED), crc32c(encodeUtf8('key')));
      expect(target.hashKv()).toBe(`${hash} at ${BUMPED}, ${BUMPED}`);
      for (const member of [target.steady, target.restarted]) member.compactAll();
      target.restart();
      expect(hashKvOf(target.restarted)).toBe(`${hash} at ${BUMPED}, ${BUMPED}`);
      const versions = [put('a', BUMPED + 1)];
      expect(codeOf(target.step({ step: ImportStep.FOLLOW, versions }))).toBe('ok');
      expect(target.restarted.hash()).toBe(target.steady.hash());
    });

    test('is rejected until every member supports it', () => {
      expect(copy(new Target(Feature.V2), put('a', 2), marker(BUMPED))).toBe('import-order');
    });

    test.each([{ version: 1 }, { createRevision: 1 }, { lease: 7n }])(
      'is the only valid use of the empty key (%#)',
      (fields) => {
        const target = new Target(Feature.IMPORT_BUMP_MARKER);
        expect(copy(target, marker(BUMPED, fields))).toBe('import-order');
      },
    );
  });

  test('a new import replaces the previous one and starts empty', () => {
    const target = new Target();
    target.step({ step: ImportStep.BEGIN });
    target.step({ step: ImportStep.COPY, versions: [put('b', 5)], leases: [{ ...LEASE }] });
    target.step({ step: ImportStep.OPEN });
    expect(codeOf(target.step({ step: ImportStep.BEGIN, id: 'other' }))).toBe('ok');
    expect(codeOf(target.step({ step: ImportStep.COPY }))).toBe('import-unknown');
    const id = 'other';
    expect(target.steady.machine.leases.size).toBe(0);
    // The revision must not decrease for clients that watched the previous copy.
    target.step({ id, step: ImportStep.COPY, versions: [put('b', 4)] });
    expect(codeOf(target.step({ id, step: ImportStep.OPEN }))).toBe('import-order');
    target.restart();
    target.step({ id, step: ImportStep.COPY, versions: [put('c', 6)] });
    expect(codeOf(target.step({ id, step: ImportStep.OPEN }))).toBe('ok');
    expect(target.steady.machine.store.keyCount).toBe(2);
    expect(target.restarted.hash()).toBe(target.steady.hash());
  });

  test('copy users, roles and the enabled flag', () => {
    const target = new Target();
    target.step({ step: ImportStep.BEGIN });
    const root = User.create({ name: encodeUtf8('root'), roles: ['root'], password: HASH });
    const ann = User.create({ name: encodeUtf8('ann'), roles: ['reader'] });
    const permission = Permission.create({ key: encodeUtf8('a'), rangeEnd: EMPTY_BYTES });
    const reader = Role.create({ name: encodeUtf8('reader'), keyPermission: [permission] });
    const users = ImportUsers.create({ enabled: true, revision: 9, users: [root, ann] });
    expect(codeOf(target.step({ step: ImportStep.COPY, users }))).toBe('role-not-found');
    const whole = { ...users, roles: [reader] };
    expect(codeOf(target.step({ step: ImportStep.COPY, users: whole }))).toBe('ok');
    // Authentication is now enabled, so later steps require root.
    expect(codeOf(target.step({ step: ImportStep.OPEN }))).toBe('user-empty');
    const entry = target.log.message(
      RequestField.IMPORT,
      ImportRequest,
      { id: ID, step: ImportStep.OPEN },
      { username: 'root' },
    );
    target.write();
    const { result } = target.add(entry);
    expect(result.ok && result.body !== null && ImportResponse.decode(result.body).copying).toBe(
      false,
    );
    target.restart();
    const { auth } = target.restarted.machine;
    expect([auth.enabled, auth.revision, auth.userNames]).toEqual([true, 9, ['ann', 'root']]);
    expect(auth.user('root')?.password).toEqual(HASH);
    expect(target.restarted.hash()).toBe(target.steady.hash());
  });
});

const LEASE = Lease.create({ ID: 7n, TTL: 60 });
const HASH = encodeUtf8('$2a$10$abcdefghijklmnopqrstuv');
