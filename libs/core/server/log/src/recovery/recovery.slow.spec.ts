/**
 * Tests recovery from a damaged log. Random bit flips must be detected or harmless, and a crash
 * must preserve every acknowledged write.
 */
import { type DiskFailure, Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import type { Entry } from '@conclave/wire';
import { decodeSegmentHeader, encodeSegmentHeader } from '../format/segment-header.js';
import { INITIAL_CUT, LogHarness, NO_STATE, OPTIONS, entry, text } from '../testing/log-harness.js';

const SEED = testSeed(process.env);

function filled(count = 300): LogHarness {
  const h = new LogHarness();
  for (let i = 1; i <= count; i += 5) {
    const entries: Entry[] = [];
    for (let k = i; k < i + 5; k++) entries.push(entry(k, 1, `${k}`.padEnd(200, '.')));
    h.append(entries, { term: 1, vote: 0x22n, commit: i });
  }
  return h;
}

test('detects a flipped bit before a recorded end offset, including in lengths (CVE-2020-15106)', () => {
  const h = filled();
  h.advance(300);
  const names = h.segments();
  const random = new Random(SEED);
  const before = h.all();
  const used = names.slice(0, -1);
  expect(used.length).toBeGreaterThan(3);
  let rejected = 0;
  for (let round = 0; round < 300; round++) {
    const name = random.pick(used);
    const offset = random.below(h.disk.size(name));
    const mask = 1 << random.below(8);
    h.disk.flip(name, offset, mask);
    const result = h.restart();
    if (result.ok) {
      // The bit was in padding or after the last group. Recovery may have zeroed it as a torn tail.
      const same = JSON.stringify(h.all()) === JSON.stringify(before);
      if (!same) throw new Error(`SEED=${SEED}: a flip at ${name}:${offset} changed the log`);
      if (h.disk.readSync(name, offset, 1)[0] !== 0) h.disk.flip(name, offset, mask);
    } else {
      expect(['corrupt', 'unknown-format', 'shorter-than-mark']).toContain(result.code);
      rejected++;
      h.disk.flip(name, offset, mask);
    }
  }
  expect(rejected).toBeGreaterThan(150);
  expect(h.restart().ok).toBe(true);
});

test('reports an invalid group as corruption if a later group records its end', () => {
  const h = new LogHarness();
  h.append([entry(1, 1)]);
  h.append([entry(2, 1)]);
  const [name] = h.segments() as [string];
  h.disk.flip(name, 4096 + 50, 1);
  expect(h.restart()).toMatchObject({
    ok: false,
    code: 'corrupt',
    message: `WAL segment ${name} is corrupt: invalid data at offset 4096, before the end offset 4224 recorded in group 2`,
  });
});

test('discards and zeroes an invalid last group as a torn tail', () => {
  const h = new LogHarness();
  h.append([entry(1, 1)]);
  h.append([entry(2, 1)]);
  const [name] = h.segments() as [string];
  h.disk.flip(name, 4224 + 50, 1);
  expect(h.restart()).toMatchObject({ ok: true, recovered: { lastIndex: 1, tornBytes: 65 } });
  expect(h.disk.readSync(name, 4224, 4096).every((byte) => byte === 0)).toBe(true);
  h.append([entry(2, 1)]);
  expect(h.restart()).toMatchObject({ ok: true, recovered: { lastIndex: 2, tornBytes: 0 } });
});

test('reports an invalid last group as corruption once the log is sealed', () => {
  const h = new LogHarness();
  h.append([entry(1, 1)]);
  h.advance(75);
  const [name] = h.segments() as [string];
  h.disk.flip(name, 4096 + 50, 1);
  expect(h.restart()).toMatchObject({ ok: false, code: 'corrupt' });
});

test('rejects a log that is shorter than its mark', () => {
  const h = new LogHarness();
  h.append([entry(1, 1)]);
  h.advance(25);
  const [name] = h.segments() as [string];
  const group = h.disk.readSync(name, 4096, 64);
  h.append([entry(2, 1)], { term: 1, vote: 0n, commit: 1 });
  h.advance(500);
  h.disk.writeSync(name, 4096, [group, new Uint8Array(8192)]);
  expect(h.restart()).toMatchObject({ ok: false, code: 'shorter-than-mark' });
});

test('rejects a truncated segment in any position', () => {
  for (const which of [0, -2]) {
    const h = filled();
    h.advance(500);
    const name = h.segments().at(which) as string;
    h.disk.truncateSync(name, 5000);
    expect(h.restart()).toMatchObject({ ok: false });
  }
});

test('rejects a log whose first, middle or last segment is missing', () => {
  for (const which of [0, 2, -2]) {
    const h = filled();
    h.advance(500);
    h.disk.removeSync(h.segments().at(which) as string);
    const result = h.restart();
    expect(result).toMatchObject({ ok: false });
    if (!result.ok) expect(['corrupt', 'shorter-than-mark']).toContain(result.code);
  }
});

test('tolerates one invalid mark slot, but not two or a missing mark file', () => {
  const h = filled(5);
  h.advance(1000);
  h.disk.flip('mark', 30, 1);
  expect(h.restart().ok).toBe(true);
  h.disk.flip('mark', 4096 + 30, 1);
  expect(h.restart()).toMatchObject({ ok: false, code: 'corrupt' });
  h.disk.removeSync('mark');
  expect(h.restart()).toMatchObject({ ok: false, code: 'missing' });
  for (const name of h.segments()) h.disk.removeSync(name);
  expect(h.restart()).toMatchObject({
    ok: false,
    code: 'missing',
    message: expect.stringContaining('the WAL of'),
  });
});

test.each(['clusterId', 'memberId', 'incarnation'] as const)(
  'rejects a log with another %s',
  (id) => {
    const h = filled(5);
    h.disk.kill();
    h.tasks.clear();
    expect(h.open({ ...OPTIONS, [id]: 0x99n })).toMatchObject({ ok: false, code: 'other-member' });
  },
);

test('rejects an unknown format and reports its number', () => {
  const h = filled(5);
  const [name] = h.segments() as [string];
  h.disk.writeSync(name, 8, [new Uint8Array([7])]);
  // Only the number differs, whereas another format also has another checksum.
  expect(h.restart()).toMatchObject({ ok: false, code: 'corrupt' });
  h.disk.flip(name, 16, 1);
  expect(h.restart()).toMatchObject({
    ok: false,
    code: 'unknown-format',
    message: `WAL segment ${name} has unsupported format 7; this build supports 1`,
  });
});

test('returns a disk error as a value', () => {
  const h = filled(5);
  h.disk.kill();
  h.tasks.clear();
  const broken = Object.create(h.disk) as typeof h.disk;
  broken.list = () => h.disk.list();
  broken.size = (name) => h.disk.size(name);
  broken.readSync = () => h.disk.readSync('nothing', 0, 1);
  expect(h.open(OPTIONS, broken)).toMatchObject({ ok: false, code: 'disk' });
});

test('a segment header round-trips with the largest ConfState, and any flipped bit is detected', () => {
  const ids = Array.from({ length: 100 }, (_, i) => BigInt(i + 1) << 50n);
  const confState = {
    voters: ids,
    learners: ids,
    votersOutgoing: ids,
    learnersNext: ids,
    autoLeave: true,
  };
  const header = {
    clusterId: 1n,
    memberId: 2n ** 64n - 1n,
    incarnation: 3n,
    generation: 4,
    sequence: 5,
    previousEnd: 6,
    chain: 0xffffffff,
    nextGroup: 2 ** 50,
    lastIndex: 2 ** 53 - 1,
    lastTerm: 8,
    hardState: { term: 9, vote: 10n, commit: 11 },
    cut: { index: 12, term: 13, confState },
  };
  const bytes = encodeSegmentHeader(header);
  expect(decodeSegmentHeader(bytes)).toEqual({ type: 'header', header });
  const small = encodeSegmentHeader({ ...header, cut: INITIAL_CUT });
  for (let bit = 0; bit < 8 * 149; bit++) {
    small[bit >> 3] = (small[bit >> 3] as number) ^ (1 << (bit & 7));
    expect(decodeSegmentHeader(small).type).not.toBe('header');
    small[bit >> 3] = (small[bit >> 3] as number) ^ (1 << (bit & 7));
  }
});

/** The expected contents of the log after a request. */
interface ExpectedLog {
  entries: Map<number, string>;
  lastIndex: number;
  hardState: { term: number; vote: bigint; commit: number };
}

function crashRound(seed: number): void {
  const random = new Random(seed);
  const h = new LogHarness(random.uint32());
  let term = 1;
  let acknowledged: ExpectedLog = { entries: new Map(), lastIndex: 0, hardState: NO_STATE };
  let pending: ExpectedLog[] = [];
  let cutRequested = 0;
  for (let step = 0; step < 60; step++) {
    const last = pending.at(-1) ?? acknowledged;
    if (random.chance(0.1)) h.advance(random.below(200));
    const overwrite = random.chance(0.15) && last.lastIndex > last.hardState.commit;
    if (overwrite) term++;
    const first = overwrite
      ? last.hardState.commit + 1 + random.below(last.lastIndex - last.hardState.commit)
      : last.lastIndex + 1;
    const entries: Entry[] = [];
    const next: ExpectedLog = { ...last, entries: new Map(last.entries) };
    for (const index of next.entries.keys()) if (index >= first) next.entries.delete(index);
    const count = 1 + random.below(4);
    for (let index = first; index < first + count; index++) {
      const size = random.chance(0.03) ? 20_000 + random.below(30_000) : random.below(600);
      const made = entry(index, term, String.fromCharCode(97 + random.below(26)).repeat(size));
      entries.push(made);
      next.entries.set(index, text(made));
      next.lastIndex = index;
    }
    next.hardState = {
      term,
      vote: BigInt(random.below(3)),
      commit: Math.max(last.hardState.commit, first - 1 - random.below(2)),
    };
    if (next.hardState.term === last.hardState.term) next.hardState.vote = last.hardState.vote;
    pending.push(next);
    h.log.append({ entries, hardState: next.hardState }, (failure: DiskFailure | null) => {
      expect(failure).toBeNull();
      acknowledged = next;
      pending = pending.slice(pending.indexOf(next) + 1);
    });
    for (let steps = random.below(6); steps > 0; steps--) h.tasks.runOne();
    const commit = h.log.hardState.commit;
    if (random.chance(0.05) && commit > cutRequested) {
      cutRequested = commit;
      h.log.cutTo(commit, INITIAL_CUT.confState, () => {});
    }
    if (!random.chance(0.12)) continue;
    if (random.chance(0.5)) h.disk.losePower();
    const result = h.restart();
    if (!result.ok) throw new Error(`${result.code}: ${result.message}`);
    const survived = [acknowledged, ...pending].find((expected) => agrees(h, expected));
    if (survived === undefined) {
      throw new Error(`log ends at ${h.log.lastIndex}, acknowledged ${acknowledged.lastIndex}`);
    }
    acknowledged = survived;
    cutRequested = h.log.cut.index;
    pending = [];
    term = Math.max(term, h.log.hardState.term);
  }
}

function agrees(h: LogHarness, expected: ExpectedLog): boolean {
  if (h.log.lastIndex !== expected.lastIndex) return false;
  const { term, vote } = h.log.hardState;
  if (term !== expected.hardState.term || vote !== expected.hardState.vote) return false;
  const found = h.all();
  return found.every((line, k) => expected.entries.get(h.log.firstIndex + k) === line);
}

test('a crash preserves all acknowledged writes', () => {
  for (let i = 0; i < 60; i++) {
    try {
      crashRound(SEED + i);
    } catch (error) {
      throw new Error(`SEED=${SEED + i}`, { cause: error });
    }
  }
});
