import { encodeUtf8 } from '@conclave/base';
import { KeyValue, TxnResponse } from '@conclave/wire';
import { type StepResult, applyRollback } from './apply-rollback.js';
import type { RollbackStep, RollbackStore } from './rollback-plan.js';

const step = (key: string, bytes = 1): RollbackStep => ({
  key: encodeUtf8(key),
  modRevision: 0,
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
