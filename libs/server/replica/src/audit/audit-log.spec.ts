import {
  type DiskFailure,
  EMPTY_BYTES,
  NO_PROBE,
  type RollingFile,
  concatBytes,
} from '@conclave/base';
import type { Applied } from '@conclave/statemachine';
import { VirtualClock } from '@conclave/testkit';
import { PART_REVISIONS } from './audit-segment.js';
import { Trail } from './audit-log.js';

/** An in-memory file whose writes complete or fail synchronously. */
class MemoryFile implements RollingFile {
  older = EMPTY_BYTES;
  newer = EMPTY_BYTES;
  failure: DiskFailure | null = null;

  readSync(): { readonly older: Uint8Array; readonly newer: Uint8Array } {
    return { older: this.older, newer: this.newer };
  }

  append(bytes: Uint8Array, done: (failure: DiskFailure | null) => void): void {
    if (this.failure === null) this.newer = concatBytes([this.newer, bytes]);
    done(this.failure);
  }

  roll(done: (failure: DiskFailure | null) => void): void {
    this.older = this.newer;
    this.newer = EMPTY_BYTES;
    done(null);
  }
}

const EVENTS = [{}] as unknown as Applied['events'];

/** A file in format 1, which must always remain readable. */
const SAVED =
  '636f6e636c6176652d747261696c20310a1b0000002f684fc30103616e6e0831302e302e302e37035075740280' +
  'e2cfaa06010000180000001c6e7fc80100000b4c6561736545787069726503bce2cfaa060100010a000000a847' +
  '4d460009bce2cfaa06010000';

/** Feeds an audit log as a replica would. */
class Bench {
  readonly clock = new VirtualClock(1_700_000_000_000);
  readonly file = new MemoryFile();
  index = 0;
  revision = 1;
  trail = this.start();

  /** Simulates a restart with `lastIndex` entries in the Raft log. */
  start(lastIndex = 0): Trail {
    const { clock, file } = this;
    this.trail = new Trail({ clock, file, probe: NO_PROBE, lastIndex });
    return this.trail;
  }

  write(username: string, client: string, operation = 'Put', more: Partial<Applied> = {}): void {
    const applied = { events: EVENTS, restored: false, username, operation, ...more };
    const at = { index: ++this.index, revision: ++this.revision };
    const [, where = client, gateway = ''] = /^(\S+) (gateway .*)$/.exec(client) ?? [];
    this.trail.applied({ ...applied, ...at } as Applied, { client: where, gateway });
  }

  /** A faster variant of `write` for many revisions. */
  writeMany(count: number): void {
    const applied = {
      events: EVENTS,
      restored: false,
      username: 'ann',
      operation: 'Put',
      index: 1,
    };
    const at = { ...applied, revision: 0 };
    for (let i = 0; i < count; i++) {
      at.revision = ++this.revision;
      this.trail.applied(at as unknown as Applied, { client: 'a:1', gateway: '' });
    }
  }

  wait(seconds: number): void {
    this.clock.run(seconds * 1_000);
    this.trail.tick(this.clock.nowMs);
  }

  get now(): number {
    return Math.floor(this.clock.wallMs() / 1_000);
  }
}

describe('AuditLog', () => {
  test('records the user, client, operation and time of a revision', () => {
    const bench = new Bench();
    bench.write('ann', '10.0.0.7:4711');
    bench.wait(60);
    bench.write('bob', '[::ffff:10.0.0.8]:4712 gateway g 1 10.0.0.5:4713', 'Txn');
    bench.write('', 'gateway g2 [fe80::1]:1');
    bench.write('', '', 'LeaseExpire');
    const { trail, now } = bench;
    expect([2, 3, 4, 5, 6].map((revision) => trail.at(revision))).toEqual([
      { revision: 2, time: now - 60, user: 'ann', client: '10.0.0.7', operation: 'Put' },
      { revision: 3, time: now, user: 'bob', client: '10.0.0.8 gateway g 1', operation: 'Txn' },
      { revision: 4, time: now, user: '', client: 'gateway g2', operation: 'Put' },
      { revision: 5, time: now, user: '', client: '', operation: 'LeaseExpire' },
      null,
    ]);
  });

  test('does not record an entry that changes nothing', () => {
    const bench = new Bench();
    bench.write('ann', 'x', 'Txn', { events: [] });
    expect(bench.trail.at(2)).toBeNull();
  });

  test('continues the file and its authors after a restart', () => {
    const bench = new Bench();
    for (const user of ['ann', 'bob', 'ann']) bench.write(user, `${user}:1`);
    bench.wait(2);
    bench.start(3);
    bench.wait(10);
    for (const user of ['bob', 'eve']) bench.write(user, `${user}:2`);
    bench.wait(2);
    const trail = bench.start();
    const users = [2, 3, 4, 5, 6].map((revision) => trail.at(revision)?.user);
    expect(users).toEqual(['ann', 'bob', 'ann', 'bob', 'eve']);
    expect(trail.at(6)).toMatchObject({ client: 'eve', time: bench.now - 2 });
  });

  test('gives revisions that are replayed after a crash the last saved time', () => {
    const bench = new Bench();
    bench.write('ann', 'a:1');
    bench.wait(2);
    bench.write('bob', 'b:1');
    bench.start(2);
    bench.index = 0;
    bench.revision = 1;
    bench.wait(3_600);
    bench.write('ann', '');
    bench.write('bob', '');
    const { trail } = bench;
    expect(trail.at(2)).toMatchObject({ user: 'ann', client: 'a' });
    expect(trail.at(3)).toMatchObject({ user: 'bob', client: '', time: trail.since });
  });

  test('does not record revisions that precede the first start with an audit log', () => {
    const bench = new Bench();
    bench.start(1);
    bench.write('ann', '');
    expect(bench.trail.at(2)).toBeNull();
  });

  test('skips a damaged tail and starts a new file', () => {
    const bench = new Bench();
    bench.write('ann', 'a:1');
    bench.wait(2);
    const whole = bench.file.newer.length;
    bench.write('bob', 'b:1');
    bench.wait(2);
    bench.file.newer[whole + 9]! ^= 1;
    bench.start();
    expect([2, 3].map((revision) => bench.trail.at(revision)?.user)).toEqual(['ann', undefined]);
    bench.write('eve', 'e:1');
    bench.wait(2);
    const trail = bench.start();
    expect([2, 3, 4].map((revision) => trail.at(revision)?.user)).toEqual([
      'ann',
      undefined,
      'eve',
    ]);
  });

  test('starts a new file if the existing ones are garbage', () => {
    for (const bytes of [Uint8Array.of(1), new Uint8Array(100).fill(255)]) {
      const bench = new Bench();
      bench.file.newer = bytes;
      bench.file.older = bytes;
      bench.start();
      bench.write('ann', 'a:1');
      bench.wait(2);
      expect(bench.start().at(2)?.user).toBe('ann');
    }
  });

  test('keeps recording in memory after a disk failure', () => {
    const bench = new Bench();
    bench.file.failure = { code: 'ENOSPC', message: 'no space left on device' };
    bench.write('ann', 'a:1');
    bench.wait(2);
    bench.write('ann', 'a:1');
    bench.wait(2);
    expect(bench.trail.at(3)?.user).toBe('ann');
    const closed = jest.fn();
    bench.trail.close(closed);
    expect(closed).toHaveBeenCalledTimes(1);
  });

  test('retains a bounded number of revisions, including across gaps', () => {
    const bench = new Bench();
    const count = 2 * PART_REVISIONS + 10;
    bench.writeMany(count - 5);
    bench.revision += 1_000;
    bench.writeMany(5);
    const last = bench.revision;
    bench.wait(2);
    for (const trail of [bench.trail, bench.start()]) {
      expect(trail.at(2)).toBeNull();
      expect([last, last - 4, last - 1_005].map((r) => trail.at(r)?.revision)).toEqual([
        last,
        last - 4,
        last - 1_005,
      ]);
      expect(trail.at(last - 5)).toBeNull();
      expect(trail.at(PART_REVISIONS + 2)?.user).toBe('ann');
    }
  });

  test('reads and writes format 1 unchanged', () => {
    const again = new Bench();
    again.write('ann', '10.0.0.7:4711');
    again.clock.run(60_000);
    again.trail.tick(0);
    again.write('', '', 'LeaseExpire');
    again.revision += 5;
    again.write('ann', '10.0.0.7:4711');
    again.wait(2);
    expect(Buffer.from(again.file.newer).toString('hex')).toBe(SAVED);
    const bench = new Bench();
    bench.file.newer = new Uint8Array(Buffer.from(SAVED, 'hex'));
    const trail = bench.start();
    expect([2, 3, 9].map((revision) => trail.at(revision))).toEqual([
      { revision: 2, time: 1_700_000_000, user: 'ann', client: '10.0.0.7', operation: 'Put' },
      { revision: 3, time: 1_700_000_060, user: '', client: '', operation: 'LeaseExpire' },
      { revision: 9, time: 1_700_000_060, user: 'ann', client: '10.0.0.7', operation: 'Put' },
    ]);
  });

  test('is cleared when the store is restored', () => {
    const bench = new Bench();
    bench.write('ann', 'a:1');
    bench.revision = 0;
    bench.write('', '', 'Import', { restored: true });
    bench.write('eve', 'e:1');
    bench.wait(2);
    for (const trail of [bench.trail, bench.start()]) {
      expect([1, 2].map((revision) => trail.at(revision)?.user)).toEqual([undefined, 'eve']);
    }
  });

  test('samples revisions evenly, including the first and the last', () => {
    const bench = new Bench();
    for (let i = 0; i < 101; i++) {
      bench.write('', '');
      bench.wait(1);
    }
    const { trail } = bench;
    const at = (...range: [number, number, number]): number[] =>
      trail.moments(...range).map(({ revision }) => revision);
    expect(at(0, 1_000, 5)).toEqual([2, 27, 52, 77, 102]);
    expect(at(10, 12, 5)).toEqual([10, 11, 12]);
    expect(at(200, 300, 5)).toEqual([]);
    const [first, second] = trail.moments(0, 1_000, 5);
    expect((second?.time ?? 0) - (first?.time ?? 0)).toBe(25);
  });
});
