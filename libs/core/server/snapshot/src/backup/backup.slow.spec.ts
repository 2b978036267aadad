import {
  concatBytes,
  encodeUtf8,
  type EngineOp,
  type EngineRow,
  equalBytes,
  Random,
} from '@conclave/base';
import { BoltFile } from '@conclave/bbolt';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import {
  type BackupHeader,
  type BackupSummary,
  decodeBackupHeader,
  decodeConclaveRow,
  CONCLAVE_KEY_FORM,
} from './backup-format.js';
import type { BackupReader } from './backup-reader.js';
import { type BackupOpenError, Backups } from './backups.js';
import { NO_THROTTLE, type Throttle } from '../types.js';

/** The header of the test backups. */
const HEAD: BackupHeader = {
  id: '1',
  clusterId: '7',
  memberId: 'a',
  index: 12,
  term: 3,
  revision: 9,
  compactRevision: -1,
  stateFormat: 1,
  feature: 0,
  version: '3.6.9',
  createdMs: 1_000,
  members: [{ id: 'a', name: 'n1', peerURLs: ['http://127.0.0.1:1'], isLearner: false }],
};

/** Rows that start with `M` are Conclave's own, and rows that start with `v` are key versions. */
const SECTIONS = [
  { bucket: 'conclave', lo: encodeUtf8('M'), hi: encodeUtf8('N'), form: CONCLAVE_KEY_FORM },
  {
    bucket: 'key',
    lo: encodeUtf8('v'),
    hi: encodeUtf8('w'),
    form: { prefix: encodeUtf8(''), skip: 1 },
  },
];
const TABLES = new Map([
  ['alarm', []],
  ['auth', [{ key: encodeUtf8('authEnabled'), value: new Uint8Array([1]) }]],
]);

class BackedUpState {
  readonly tasks = new TaskQueue();
  readonly random = new Random(Number(process.env['SEED'] ?? 11));
  readonly engine = new MemoryEngine(this.tasks);
  made = 0;
  takes = true;
  /** Scales the engine's size estimate. Below 1, the estimate is too low. */
  result = 1;
  hashes = false;
  throttle: Throttle = NO_THROTTLE;
  readonly backups = new Backups(
    { backupsMax: 2, retentionTicks: 10, stallTicksMax: 30, chunkBytes: 4_000 },
    {
      take: (begin, done) => {
        if (!this.takes) return;
        const end = begin();
        if (end === null) return;
        const head = { ...HEAD, id: (++this.made).toString(16) };
        const snapshot = this.engine.snapshot();
        this.tasks.yieldTo(() => {
          const hash = this.hashes ? 77 : null;
          this.engine.measure((_, { rows, bytes }) => {
            const held = { rows: rows * this.result, bytes: bytes * this.result };
            done(null, {
              snapshot,
              head,
              hash,
              sizeBound: held,
              tables: TABLES,
              sections: SECTIONS,
            });
            end();
          });
        });
      },
      sha256: () => {
        const seen: Uint8Array[] = [];
        return {
          update: (bytes) => void seen.push(bytes.slice()),
          digest: () => concatBytes(seen),
        };
      },
      throttle: (bytes, resume) => this.throttle(bytes, resume),
    },
  );

  fill(rows: number, salt = 0): void {
    const ops: EngineOp[] = [];
    for (let i = 0; i < rows; i++) {
      const value = new Uint8Array(this.random.below(90) * (i % 17 === 0 ? 20 : 1)).fill(i + salt);
      ops.push({ type: 'put', key: encodeUtf8(`v${String(i).padStart(5, '0')}`), value });
    }
    ops.push({ type: 'put', key: encodeUtf8('Mhead'), value: new Uint8Array([salt]) });
    this.engine.write(ops, () => {});
    this.tasks.run();
  }

  open(position: { id: string; offset: number } | null = null): BackupReader {
    const { refusal, reader } = this.request(position);
    expect(refusal).toBeNull();
    return reader as BackupReader;
  }

  request(position: { id: string; offset: number } | null = null): {
    refusal: BackupOpenError | null;
    reader: BackupReader | null;
  } {
    let result: { refusal: BackupOpenError | null; reader: BackupReader | null } | null = null;
    this.backups.open(position, (refusal, reader) => (result = { refusal, reader }));
    this.tasks.run();
    return result ?? { refusal: null, reader: null };
  }

  /** Reads one chunk, or returns null at the end. */
  chunk(reader: BackupReader): Uint8Array | null {
    let got: Uint8Array | null | undefined;
    reader.read((failure, bytes) => {
      expect(failure).toBeNull();
      got = bytes;
    });
    this.tasks.run();
    expect(got).not.toBeUndefined();
    return got as Uint8Array | null;
  }

  rest(reader: BackupReader): Uint8Array {
    const chunks: Uint8Array[] = [];
    for (let at = this.chunk(reader); at !== null; at = this.chunk(reader)) chunks.push(at);
    return concatBytes(chunks);
  }
}

interface Content {
  readonly head: BackupHeader | null;
  readonly sum: BackupSummary | null;
  /** The rows with their engine keys. */
  readonly rows: readonly EngineRow[];
}

function parseBackup(bytes: Uint8Array): Content {
  const read = (at: number, length: number): Uint8Array => bytes.subarray(at, at + length);
  const opened = BoltFile.open({ length: bytes.length, read });
  if (!opened.ok) throw new Error(opened.text);
  const rowsOf = (bucket: string): EngineRow[] => {
    const rows: EngineRow[] = [];
    const cursor = opened.value.rows(bucket);
    for (;;) {
      const next = cursor.next();
      if (!next.ok) throw new Error(next.text);
      if (next.value.length === 0) return rows;
      rows.push(...next.value);
    }
  };
  expect([...opened.value.buckets.keys()]).toEqual(['alarm', 'auth', 'conclave', 'key']);
  expect(opened.value.length).toBe(bytes.length);
  expect(rowsOf('auth')).toEqual(TABLES.get('auth'));
  const own = rowsOf('conclave').map(decodeConclaveRow);
  const rows = own.flatMap((row) => (typeof row === 'object' && row.kind === 'row' ? row.row : []));
  const versions = rowsOf('key').map(({ key, value }) => {
    return { key: concatBytes([encodeUtf8('v'), key]), value };
  });
  return {
    head:
      own.flatMap((row) => (typeof row === 'object' && row.kind === 'head' ? row.head : []))[0] ??
      null,
    sum:
      own.flatMap((row) => (typeof row === 'object' && row.kind === 'sum' ? row.sum : []))[0] ??
      null,
    rows: [...rows, ...versions],
  };
}

test('a backup has the rows of one point in time, the declared size and a matching checksum', () => {
  const state = new BackedUpState();
  state.fill(3_000);
  const rows = state.engine.dump();
  const reader = state.open();
  const { bytes } = reader;
  state.fill(3_000, 1);
  const file = state.rest(reader);
  expect([file.length, file.length % 512]).toEqual([bytes, 0]);
  expect(equalBytes(file, reader.sha256)).toBe(true);
  const { format, ...head } = parseBackup(file).head as BackupHeader & { format: number };
  expect([format, head]).toEqual([2, { ...HEAD, id: '1' }]);
  expect(parseBackup(file).sum).toEqual({ versions: 3_000, hash: null });
  expect(parseBackup(file).rows).toEqual(rows);
});

test('an empty state can be backed up', () => {
  const state = new BackedUpState();
  expect(parseBackup(state.rest(state.open()))).toMatchObject({ sum: { versions: 0 }, rows: [] });
});

test('the header can be decoded from the start of the file', () => {
  const state = new BackedUpState();
  const file = state.rest(state.open());
  expect(decodeBackupHeader(file.subarray(0, 10_000))).toMatchObject({ id: '1', revision: 9 });
  expect(decodeBackupHeader(file.subarray(0, 8_400))).toBeNull();
  expect(decodeBackupHeader(new Uint8Array(20_000))).toBeNull();
});

test("a backup fails if the engine's size estimate was too low", () => {
  const state = new BackedUpState();
  state.result = 0.5;
  state.fill(20_000);
  const reader = state.open();
  let result: string | null = null;
  for (let got = 0; result === null && got < reader.bytes;) {
    reader.read((failure, bytes) => {
      result = failure;
      got += bytes?.length ?? 0;
    });
    state.tasks.run();
  }
  expect(result).toBe('the state exceeded its estimated size; try again');
});

test('an interrupted download resumes at any offset with identical bytes', () => {
  const state = new BackedUpState();
  state.fill(9_000);
  let reader = state.open();
  const chunks: Uint8Array[] = [];
  let got = 0;
  for (let chunk = state.chunk(reader); chunk !== null; chunk = state.chunk(reader)) {
    chunks.push(chunk);
    got += chunk.length;
    if (!state.random.chance(0.1)) continue;
    // Another reader may get ahead of this one.
    const other = state.open({ id: '1', offset: state.random.below(got + 1) });
    for (let i = state.random.below(20); i > 0 && state.chunk(other) !== null; i--);
    state.backups.close(reader, true);
    reader = state.open({ id: '1', offset: got });
    state.backups.close(other, true);
  }
  const whole = reader.sha256;
  expect(equalBytes(concatBytes(chunks), whole)).toBe(true);
  expect(parseBackup(whole).rows.length).toBe(9_001);
  state.backups.close(reader, true);
  state.fill(9_000, 7);
  const offsets = [0, 1, whole.length - 1, whole.length, whole.length - 512, whole.length - 513];
  for (let i = 0; i < 12; i++) offsets.push(state.random.below(whole.length));
  for (const offset of offsets) {
    const again = state.open({ id: '1', offset });
    expect(equalBytes(state.rest(again), whole.subarray(offset))).toBe(true);
    state.backups.close(again, true);
  }
  expect(state.engine.openSnapshots).toBe(1);
});

test('a download of a large file resumes near its offset', () => {
  const state = new BackedUpState();
  const ops = Array.from({ length: 50 }, (_, i): EngineOp => {
    return { type: 'put', key: encodeUtf8(`v${10 + i}`), value: new Uint8Array(100_000).fill(i) };
  });
  state.engine.write(ops, () => {});
  state.tasks.run();
  const whole = state.rest(state.open());
  let encoded = 0;
  state.throttle = (bytes, resume) => {
    encoded += bytes;
    resume();
  };
  for (const offset of [1_000_000, 3_000_000, 4_900_000]) {
    encoded = 0;
    const chunk = state.chunk(state.open({ id: '1', offset })) as Uint8Array;
    expect(equalBytes(chunk, whole.subarray(offset, offset + 4_000))).toBe(true);
    expect(encoded).toBeLessThan(2_500_000);
  }
});

test('the remaining size is correct from the first chunk on', () => {
  const state = new BackedUpState();
  state.fill(3_000);
  const reader = state.open();
  const left: number[] = [];
  let got = 0;
  for (let chunk = state.chunk(reader); chunk !== null; chunk = state.chunk(reader)) {
    got += chunk.length;
    left.push(got + reader.bytes - reader.offset);
  }
  expect(new Set(left)).toEqual(new Set([got]));
});

test('the trailer has the hash and counts each row once, however often the file is read', () => {
  const state = new BackedUpState();
  state.hashes = true;
  state.fill(300);
  const reader = state.open();
  for (let i = 0; i < 5; i++) state.chunk(reader);
  const file = state.rest(state.open({ id: '1', offset: 0 }));
  expect(parseBackup(file).sum).toEqual({ versions: 300, hash: 77 });
  state.rest(reader);
  state.backups.close(reader, false);
});

test('a download cannot resume beyond what was read', () => {
  const state = new BackedUpState();
  state.fill(300);
  const reader = state.open();
  const got = state.chunk(reader)?.length ?? 0;
  expect(reader.bytes).toBeGreaterThan(got);
  expect(state.request({ id: '1', offset: got + 1 }).refusal?.code).toBe('gone');
});

test('reading is throttled, and aborting does not wait for the throttle', () => {
  const state = new BackedUpState();
  state.fill(20_000);
  const held: (() => void)[] = [];
  let bytes = 0;
  state.throttle = (size, resume) => {
    bytes += size;
    held.push(resume);
  };
  const reader = state.open();
  let got = 0;
  let over = false;
  let failed: string | null = null;
  const request = (): void =>
    reader.read((failure, chunk) => {
      failed = failure;
      over = chunk === null;
      got += chunk?.length ?? 0;
      if (!over) request();
    });
  request();
  state.tasks.run();
  expect(held.length).toBe(1);
  const first = got;
  held.shift()?.();
  state.tasks.run();
  expect([held.length, got > first]).toEqual([1, true]);
  while (held.length > 0 && got < 600_000) {
    held.shift()?.();
    state.tasks.run();
  }
  expect(over).toBe(false);
  state.backups.release(() => undefined);
  state.tasks.run();
  expect([over, failed, state.engine.openSnapshots]).toEqual([true, 'the backup was aborted', 0]);
  const before = bytes;
  for (const resume of held) resume();
  state.tasks.run();
  expect(bytes).toBe(before);
});

test('resuming fails for an unknown or expired backup, or beyond its end', () => {
  const state = new BackedUpState();
  state.fill(10);
  const reader = state.open();
  state.rest(reader);
  const { bytes } = reader;
  expect(state.request({ id: '1', offset: bytes + 1 }).refusal?.code).toBe('gone');
  expect(state.request({ id: '2', offset: 0 }).refusal?.code).toBe('gone');
  state.backups.close(reader, true);
  for (let i = 0; i < 10; i++) state.backups.tick();
  expect(state.request({ id: '1', offset: 0 }).refusal?.code).toBe('gone');
  expect(state.engine.openSnapshots).toBe(0);
});

test('backups beyond the limit are rejected unless an idle one can be evicted', () => {
  const state = new BackedUpState();
  state.fill(10);
  const first = state.open();
  state.open();
  expect(state.request().refusal).toEqual({
    code: 'too-many',
    text: 'too many backups are in progress (limit 2); try again later',
  });
  state.backups.close(first, true);
  state.open();
  expect([state.backups.size, state.engine.openSnapshots]).toEqual([2, 2]);
});

test('a stalled reader is aborted, and its backup expires', () => {
  const state = new BackedUpState();
  state.fill(50);
  const reader = state.open();
  for (let i = 0; i < 29; i++) state.backups.tick();
  state.chunk(reader);
  for (let i = 0; i < 38; i++) state.backups.tick();
  expect([reader.over, state.engine.openSnapshots]).toEqual([true, 1]);
  state.backups.tick();
  expect(state.engine.openSnapshots).toBe(0);
});

test('release aborts readers and pending backups, and waits for scans', () => {
  const state = new BackedUpState();
  state.hashes = true;
  state.fill(500);
  const reader = state.open();
  let refused: string | null = null;
  state.backups.open(null, (refusal) => (refused = refusal?.code ?? 'none'));
  state.tasks.runOne();
  let released = 0;
  state.backups.release(() => released++);
  state.tasks.run();
  expect([reader.over, refused, released, state.engine.openSnapshots]).toEqual([
    true,
    'failed',
    1,
    0,
  ]);
  state.backups.release(() => released++);
  expect(released).toBe(2);
});

test('a read error of the engine fails the download, and does not end it early', () => {
  const state = new BackedUpState();
  state.fill(2_000);
  const reader = state.open();
  state.engine.fail({ code: 'EIO', message: 'i/o error' });
  let last: { failure: string | null; bytes: Uint8Array | null } | null;
  do {
    last = null;
    reader.read((failure, bytes) => (last = { failure, bytes }));
    state.tasks.run();
  } while ((last as { bytes: unknown } | null)?.bytes);
  expect(last).toEqual({ failure: 'EIO: i/o error', bytes: null });
});

test('release fails a pending read', () => {
  const state = new BackedUpState();
  state.fill(500);
  const reader = state.open();
  state.chunk(reader);
  let result: unknown = 'nothing';
  const request = (): void => reader.read((failure, bytes) => (result = failure ?? bytes));
  for (request(); result !== 'nothing' && typeof result !== 'string'; request()) result = 'nothing';
  state.backups.release(() => undefined);
  expect(result).toBe('the backup was aborted');
  state.backups.close(reader, false);
  state.tasks.run();
  expect(state.engine.openSnapshots).toBe(0);
});

test('release waits for a capture in progress', () => {
  const state = new BackedUpState();
  state.fill(10);
  const errors: (string | null)[] = [];
  state.backups.open(null, (refusal) => errors.push(refusal?.code ?? null));
  expect(state.engine.openSnapshots).toBe(1);
  let held = -1;
  state.backups.release(() => (held = state.engine.openSnapshots));
  expect(held).toBe(-1);
  state.tasks.run();
  expect([held, errors]).toEqual([0, ['failed']]);
});

test('the readers of one backup are limited', () => {
  const state = new BackedUpState();
  state.fill(10);
  const readers = [state.open()];
  for (let i = 1; i < 8; i++) readers.push(state.open({ id: '1', offset: 0 }));
  expect(state.request({ id: '1', offset: 0 }).refusal?.code).toBe('too-many');
  state.backups.close(readers[3] as BackupReader, true);
  state.open({ id: '1', offset: 0 });
});

test('a backup that is cancelled before or after its capture holds nothing', () => {
  const state = new BackedUpState();
  state.hashes = true;
  state.fill(100);
  for (const tasks of [0, 1]) {
    const cancel = state.backups.open(null, () => {
      throw new Error('the request was cancelled');
    });
    for (let i = 0; i < tasks; i++) state.tasks.runOne();
    cancel();
    state.tasks.run();
    expect([state.backups.size, state.engine.openSnapshots]).toEqual([0, 0]);
  }
});
