import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  KeyValue,
  type Moment,
  type MomentsRequest,
  QuotaError,
  TxnResponse,
} from '@conclave/wire';
import { type StepResult, applyRollback } from './apply-rollback.js';
import { type RollbackStep, type RollbackStore, revisionAtTime } from './rollback.js';

const step = (key: string, bytes = 1): RollbackStep => ({
  key: encodeUtf8(key),
  modRevision: 0,
  grows: true,
  changesLease: false,
  target: { value: new Uint8Array(bytes), lease: 0n },
});

/** Every comparison fails, and every key has a one-byte value. */
const store: RollbackStore = {
  commit: async ({ success }) => {
    const response = { $case: 'responseTxn', responseTxn: TxnResponse.create({}) } as const;
    return TxnResponse.create({ responses: success.map(() => ({ response })) });
  },
  getKey: async (key) => KeyValue.create({ key, value: new Uint8Array(1) }),
  leaseExists: async () => true,
  pause: async () => undefined,
};

async function transactions(steps: RollbackStep[], txnOps = 4): Promise<(readonly StepResult[])[]> {
  const all = [];
  for await (const results of applyRollback(store, steps, txnOps)) all.push(results);
  return all;
}

test.each([
  ['by operations', ['a', 'b', 'c', 'd'].map((key) => step(key)), [3, 1]],
  ['by bytes', [step('a', 700_000), step('b', 1_400_000), step('c'), step('d')], [1, 1, 2]],
  ['for each Kubernetes object', [step('/registry/a'), step('/registry/b')], [1, 1]],
])('splits transactions %s', async (_, steps, sizes) => {
  expect((await transactions(steps)).map(({ length }) => length)).toEqual(sizes);
});

test('a key that an earlier attempt has written is not a conflict', async () => {
  const results = (await transactions([step('written'), step('other', 2)])).flat();
  expect(results.map(({ outcome }) => outcome)).toEqual(['restored', 'conflict']);
});

test.each([
  [true, [2], ['restored', 'deleted']],
  [false, [2, 0], ['restored', 'conflict']],
])(
  'compares the keys separately only if one has changed: %s',
  async (succeeded, sent, outcomes) => {
    const compares: number[] = [];
    const commit: RollbackStore['commit'] = async (request, entries) => {
      compares.push(request.compare.length);
      return { ...(await store.commit(request, entries)), succeeded };
    };
    const steps = [step('a'), { ...step('b'), target: null }];
    const results = await applyRollback({ ...store, commit }, steps, 4).next();
    expect(results.value!.map(({ outcome }) => outcome)).toEqual(outcomes);
    expect(compares).toEqual(sent);
  },
);

describe('with several transactions in flight', () => {
  /** Rolls back one key per transaction. `fail` returns the error of an attempt, if any. */
  async function run(steps: RollbackStep[], fail: (key: string) => string | null = () => null) {
    const events: string[] = [];
    const recording: RollbackStore = {
      ...store,
      commit: async (request, entries) => {
        const key = decodeUtf8(entries[0]!.key);
        events.push(`send ${key}`);
        await store.commit(request, entries);
        const failure = fail(key);
        if (failure !== null) throw new Error(failure);
        return TxnResponse.create({ succeeded: true });
      },
    };
    try {
      for await (const [result] of applyRollback(recording, steps, 2, 2))
        events.push(`yield ${decodeUtf8(result!.key)}`);
    } catch (error) {
      events.push((error as Error).message);
    }
    return events.join(', ');
  }

  test('the steps that free space finish before the first that needs it starts', async () => {
    const shrinking = ['c', 'd'].map((key) => ({ ...step(key), grows: false }));
    expect(await run([step('a'), step('b'), ...shrinking])).toBe(
      'send c, send d, yield c, yield d, send a, send b, yield a, yield b',
    );
  });

  test('a failure starts no further one, and follows the results of those in flight', async () => {
    const steps = [step('a'), step('b'), step('c')];
    const events = await run(steps, (key) => (key === 'a' ? 'failed' : null));
    expect(events).toBe('send a, send b, yield b, failed');
  });

  test('neither does the failure of a later one', async () => {
    const events = await run([step('a'), step('b'), step('c')], (key) =>
      key === 'b' ? 'failed' : null,
    );
    expect(events).toBe('send a, send b, yield a, failed');
  });

  test('only the oldest one is repeated while a rate limit rejects them', async () => {
    let rejections = 4;
    const fail = (): string | null => (rejections-- > 0 ? QuotaError.RATE_LIMITED : null);
    expect(await run([step('a'), step('b')], fail)).toMatch(/^send a, send b(, send a){3}, /);
  });
});

/** Revision metadata with 100 revisions per second. */
function metadataOf(...ranges: (readonly [first: number, last: number])[]) {
  const all = ranges.flatMap(([first, last]) =>
    Array.from({ length: last - first + 1 }, (_, i) => first + i),
  );
  return async ({ minRevision, maxRevision, limit }: MomentsRequest): Promise<Moment[]> => {
    const found = all.filter((one) => one >= minRevision && one <= (maxRevision || Infinity));
    const rows = Math.min(limit, found.length);
    return Array.from({ length: rows }, (_, i) => {
      const revision = found[Math.floor((i * (found.length - 1)) / Math.max(1, rows - 1))] ?? 0;
      return { revision, timeMs: Math.floor(revision / 100) * 1_000, skipped: 0 };
    });
  };
}

test('returns the last revision before the given second', async () => {
  const metadata = metadataOf([2, 50_000]);
  expect(await revisionAtTime(metadata, 123_000)).toBe(12_299);
  expect(await revisionAtTime(metadata, 123_999)).toBe(12_299);
  expect(await revisionAtTime(metadata, 900_000)).toBe(50_000);
  expect(await revisionAtTime(metadata, 0)).toBe(1);
});

test('returns null for a time that the revision metadata does not cover', async () => {
  const metadata = metadataOf([1_000, 5_000], [9_000, 12_000]);
  expect(await revisionAtTime(metadata, 5_000)).toBeNull();
  expect(await revisionAtTime(metadata, 70_000)).toBeNull();
  expect(await revisionAtTime(metadata, 100_000)).toBe(9_999);
  expect(await revisionAtTime(metadataOf(), 5_000)).toBeNull();
});

test('a time between the writes on both sides of a recovery has the recovered revision', async () => {
  const moments = [
    { revision: 7, timeMs: 1_000, skipped: 0 },
    { revision: 1e13 + 1, timeMs: 9_000, skipped: 1e13 - 7 },
  ];
  expect(await revisionAtTime(async () => moments, 5_000)).toBe(7);
});
