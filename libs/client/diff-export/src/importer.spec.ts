import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { TxnResponse } from '@conclave/wire';
import { ImportBatch, type ImportStore, Importer, isLarge } from './importer.js';

const rules = { onlyAbsent: false, dryRun: false };
const entry = (key: string, bytes = 1): { key: Uint8Array; value: Uint8Array } => {
  return { key: encodeUtf8(key), value: new Uint8Array(bytes) };
};

test('limits a batch by operations and bytes, and rejects a duplicate key', () => {
  const batch = new ImportBatch(rules, 5);
  expect(['a', 'b', 'a'].map((key) => batch.add(entry(key)))).toEqual([true, true, false]);
  expect(['c', 'd'].map((key) => batch.add(entry(key)))).toEqual([true, false]);
  const large = new ImportBatch(rules, 4);
  expect(large.add(entry('a', 300_000))).toBe(true);
  expect(large.add(entry('b', 300_000))).toBe(false);
  expect([isLarge(entry('a', 500_000)), isLarge(entry('a', 600_000))]).toEqual([false, true]);
});

test('sends transactions concurrently, except that writes of one key stay in order', async () => {
  const sent: string[] = [];
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  const store: ImportStore = {
    getKey: async () => null,
    pause: async () => undefined,
    commit: async (_request, entries) => {
      sent.push(entries.map(({ key, value }) => decodeUtf8(key) + value.length).join());
      await released;
      return TxnResponse.create({ succeeded: true });
    },
  };
  const importer = new Importer(store, rules, { txnOps: 3, concurrency: 8 }, () => undefined);
  for (const one of [entry('b', 1), entry('a', 1), entry('b', 2), entry('c', 1)])
    await importer.add({ ...one, hasLease: false });
  const flushed = importer.flush();
  expect(sent).toEqual(['b1', 'a1', 'c1']);
  release();
  await flushed;
  expect(sent).toEqual(['b1', 'a1', 'c1', 'b2']);
});

test('creates whole batches, except for a while after a key has existed', async () => {
  const sent: string[] = [];
  const store: ImportStore = {
    getKey: async () => null,
    pause: async () => undefined,
    commit: async ({ compare }, [first]) => {
      const key = decodeUtf8(first!.key);
      sent.push(`${compare.length > 0 ? 'create' : 'compare'} ${key}`);
      // The nested transaction reports a lease.
      const response = { $case: 'responseTxn', responseTxn: TxnResponse.create({}) } as const;
      return TxnResponse.create({ succeeded: key !== '1', responses: [{ response }] });
    },
  };
  const importer = new Importer(store, rules, { txnOps: 3, concurrency: 1 }, () => undefined);
  for (let key = 0; key < 19; key++) await importer.add({ ...entry(`${key}`), hasLease: false });
  await importer.flush();
  const compared = Array.from({ length: 16 }, (_, i) => `compare ${i + 1}`);
  expect(sent).toEqual(['create 0', 'create 1', ...compared, 'create 17', 'create 18']);
  expect(importer.counts).toEqual({ written: 3, left: 0, leased: 16 });
});
