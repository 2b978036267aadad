/**
 * Compares quotas with a model that applies each write to a copy of all keys and recounts them. The
 * member counts in small slices between entries, compacts, restarts and installs snapshots.
 * SEED=n replays a run.
 */
import { Random, fromByteString, toByteString } from '@conclave/base';
import { inRange, keyRangeOf } from '@conclave/mvcc';
import { testSeed } from '@conclave/testkit';
import {
  Compare,
  CompareTarget,
  DeleteRangeRequest,
  type Entry,
  PutRequest,
  RequestField,
  type RequestOp,
  TxnRequest,
} from '@conclave/wire';
import { LogWriter, Member } from '../testing/member.js';
import { removeQuota, setQuota, withQuotas } from '../testing/quota-entries.js';

const RUNS = 4;
const ENTRIES = 300;
const PREFIXES = ['a', 'a/', 'a/b/', 'a/c/', 'b', '\xff'];
const KEYS = [...PREFIXES, 'c'].flatMap((prefix) => [...'012345', ''].map((end) => prefix + end));
/** Around the lengths at which the length prefix of a value grows. */
const VALUE_BYTES = [0, 1, 2, 9, 9, 9, 126, 127, 128, 129, 16_383, 16_384];
const LEASES = [0n, 0n, 5n, -7n];

type Keys = Map<string, { readonly valueBytes: number; readonly lease: bigint }>;

function recount(keys: Keys, prefix: string): { bytes: number; keys: number } {
  const under = [...keys].filter(([key]) => key.startsWith(prefix));
  const bytes = under.reduce((sum, [key, { valueBytes }]) => sum + key.length + valueBytes, 0);
  return { bytes, keys: under.length };
}

class Model {
  keys: Keys = new Map();
  readonly quotas = new Map<string, { maxBytes: number; maxKeys: number }>();

  /** Returns the expected error code, or `ok`. */
  write(op: RequestOp): string {
    const next = new Map(this.keys);
    if (!this.#run(op, next)) return 'key-not-found';
    for (const [prefix, { maxBytes, maxKeys }] of this.quotas) {
      const [before, after] = [recount(this.keys, prefix), recount(next, prefix)];
      if (maxBytes > 0 && after.bytes > Math.max(maxBytes, before.bytes)) return 'quota-exceeded';
      if (maxKeys > 0 && after.keys > Math.max(maxKeys, before.keys)) return 'quota-exceeded';
    }
    this.keys = next;
    return 'ok';
  }

  #run({ request }: RequestOp, next: Keys): boolean {
    if (request?.$case === 'requestPut') {
      const { key, value, lease, ignoreValue } = request.requestPut;
      const old = next.get(toByteString(key));
      if (ignoreValue && (old === undefined || !this.keys.has(toByteString(key)))) return false;
      const valueBytes = ignoreValue ? (old?.valueBytes ?? 0) : value.length;
      next.set(toByteString(key), { valueBytes, lease });
    } else if (request?.$case === 'requestDeleteRange') {
      const range = keyRangeOf(request.requestDeleteRange.key, request.requestDeleteRange.rangeEnd);
      for (const key of next.keys()) if (range !== null && inRange(range, key)) next.delete(key);
    } else if (request?.$case === 'requestTxn') {
      const { compare, success, failure } = request.requestTxn;
      const isAbsent = compare.every(({ key }) => !this.keys.has(toByteString(key)));
      return (isAbsent ? success : failure).every((op) => this.#run(op, next));
    }
    return true;
  }
}

function randomOp(random: Random, depth: number, putKeys = new Set<string>()): RequestOp {
  const key = fromByteString(random.pick(KEYS));
  const kind = random.below(depth < 2 ? 10 : 7);
  if (kind < 5) {
    // `ignore_value` copies the committed value, because the API rejects a second put of a key.
    const ignoreValue = random.chance(0.1) && !putKeys.has(toByteString(key));
    putKeys.add(toByteString(key));
    const value = new Uint8Array(ignoreValue ? 0 : random.pick(VALUE_BYTES));
    const requestPut = PutRequest.create({ key, value, ignoreValue, lease: random.pick(LEASES) });
    return { request: { $case: 'requestPut', requestPut } };
  }
  if (kind < 7) {
    const rangeEnd = fromByteString(random.chance(0.75) ? '' : random.pick([...KEYS, '\0']));
    const requestDeleteRange = DeleteRangeRequest.create({ key, rangeEnd });
    return { request: { $case: 'requestDeleteRange', requestDeleteRange } };
  }
  const ops = (): RequestOp[] =>
    Array.from({ length: random.below(5) }, () => randomOp(random, depth + 1, putKeys));
  const targetUnion = { $case: 'version', version: 0 } as const;
  const compare = [Compare.create({ key, target: CompareTarget.VERSION, targetUnion })];
  const requestTxn = TxnRequest.create({ compare, success: ops(), failure: ops() });
  return { request: { $case: 'requestTxn', requestTxn } };
}

function entryOf(log: LogWriter, op: RequestOp): Entry {
  const { request } = op;
  if (request?.$case === 'requestPut') {
    return log.message(RequestField.PUT, PutRequest, request.requestPut);
  }
  return log.message(RequestField.TXN, TxnRequest, { success: [op] });
}

function changeQuota(random: Random, log: LogWriter, member: Member, model: Model): void {
  const prefix = random.pick(PREFIXES);
  if (random.chance(0.3)) {
    expect(member.apply(removeQuota(log, prefix)).result.ok).toBe(model.quotas.delete(prefix));
    return;
  }
  // Limits at, just above and below the usage are the interesting ones.
  const used = recount(model.keys, prefix);
  const maxBytes = random.pick([0, 100, used.bytes, used.bytes + 130, 40_000]);
  const maxKeys = random.pick([0, 2, used.keys, used.keys + 1]);
  const clear = { clearMaxBytes: maxBytes === 0, clearMaxKeys: maxKeys === 0 };
  member.apply(setQuota(log, prefix, { maxBytes, maxKeys, ...clear }));
  model.quotas.set(prefix, { maxBytes, maxKeys });
}

function reload(member: Member, isSnapshot: boolean): void {
  member.tasks.run();
  member.write();
  const machine = isSnapshot ? member.machine : member.load();
  if (!isSnapshot) return;
  let isLoaded = false;
  machine.attach(member.engine);
  machine.load(() => void (isLoaded = true));
  // Stops before the usage is counted.
  while (member.tasks.runOne()) if (isLoaded) break;
}

function expectUsage({ machine, tasks }: Member, model: Model): void {
  tasks.run();
  const expected = [...model.quotas.keys()].sort().map((prefix) => {
    let historyBytes = 0;
    machine.store.index.walk('', null, KEYS.length, (history) => {
      const versions = history.key.startsWith(prefix) ? history.length - Number(history.alive) : 0;
      for (let i = 0; i < versions; i++) historyBytes += history.sizeAt(i);
      return true;
    });
    return { prefix, ...recount(model.keys, prefix), historyBytes };
  });
  expect(machine.quotas.usage.list).toMatchObject(expected);
}

function run(seed: number): void {
  const random = new Random(seed);
  const member = new Member({
    rangeSliceRows: 1,
    smallIndexKeys: 3,
    compactionBatchRows: 5,
    writeSliceKeys: random.pick([3, 4_096]),
  });
  const log = new LogWriter();
  const model = new Model();
  for (const entry of [...withQuotas(log), log.grant(5n), log.grant(-7n)]) member.apply(entry);
  for (let i = 0; i < ENTRIES; i++) {
    const dice = random.below(100);
    if (dice < 10) changeQuota(random, log, member, model);
    else if (dice < 12) member.apply(log.compact(member.machine.store.revision - random.below(3)));
    else if (dice < 16) member.machine.store.compactionStep();
    else if (dice < 19) reload(member, random.chance(0.7));
    else if (dice < 24) expectUsage(member, model);
    else if (dice < 25) {
      for (const entry of [log.revoke(5n), log.grant(5n)]) member.apply(entry);
      for (const [key, { lease }] of model.keys) if (lease === 5n) model.keys.delete(key);
    } else {
      const op = randomOp(random, 0);
      const { result } = member.apply(entryOf(log, op));
      expect([i, result.ok ? 'ok' : result.code]).toEqual([i, model.write(op)]);
    }
    if (random.chance(0.3)) member.tasks.runOne();
  }
  expectUsage(member, model);
}

const given = process.env['SEED'];
const seeds =
  given === undefined
    ? Array.from({ length: RUNS }, (_, i) => testSeed(process.env) + i)
    : [Number(given)];

test.each(seeds)('results and usage match a recount (SEED=%d)', (seed) => {
  run(seed);
});
