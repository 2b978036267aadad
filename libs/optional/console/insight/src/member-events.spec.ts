import { NO_PROBE, type Probe } from '@conclave/base';
import type { MemberRecord } from '@conclave/statemachine';
import { MemoryBlobStore, TaskQueue, VirtualClock } from '@conclave/testkit';
import { ClusterEventType } from '@conclave/wire';
import { MemberEvents } from './member-events.js';

const EVENTS_PER_TYPE_MAX = 50;

function member(id: number, fields: Partial<MemberRecord> = {}): MemberRecord {
  const urls = { peerURLs: [`http://h${id}:2380`], clientURLs: [] };
  const rest = { isLearner: false, incarnation: 1n, feature: 1 };
  return { id: BigInt(id), name: `m${id}`, ...urls, ...rest, ...fields };
}

/** Member 1 of a cluster, with a disk that survives `start`. */
class Host {
  readonly tasks = new TaskQueue();
  readonly files = new MemoryBlobStore(this.tasks);
  readonly warnings: string[] = [];
  readonly replica = {
    memberId: 1n,
    leaderId: 0n,
    term: 0,
    published: false,
    machine: { members: [member(1), member(2)] },
  };
  recorded!: MemberEvents;

  start(): this {
    Object.assign(this.replica, { leaderId: 0n, published: false });
    const probe: Probe = { ...NO_PROBE, log: (_level, text) => void this.warnings.push(text) };
    const ports = { clock: new VirtualClock(1_000), probe, files: this.files };
    this.recorded = new MemberEvents({ name: 'm1', version: '1.0' }, ports, this.replica);
    return this;
  }

  set(fields: Partial<Host['replica']>): this {
    Object.assign(this.replica, fields);
    this.recorded.leaderChanged();
    this.recorded.poll();
    return this;
  }

  members(...members: MemberRecord[]): this {
    return this.set({ machine: { members } });
  }

  get lines(): string[] {
    return this.recorded.events.map(({ type, name, term, unclean }) => {
      const [label] = Object.entries(ClusterEventType).find(([, value]) => value === type) ?? [];
      return [label, name, term || '', unclean ? 'unclean' : ''].filter(Boolean).join(' ');
    });
  }
}

test('records elections and membership changes', () => {
  const host = new Host().start().set({ leaderId: 1n, term: 2 }).set({ published: true });
  host.set({ leaderId: 0n, term: 3 }).set({ leaderId: 2n });
  host.members(member(1), member(2), member(3, { isLearner: true }));
  host.members(member(1), member(2), member(3));
  host.members(member(1), member(3, { peerURLs: ['http://moved:2380'] }));
  expect(host.lines).toEqual([
    'STARTED m1',
    'LEADER_ELECTED m1 2',
    'LEADER_ELECTED m2 3',
    'MEMBER_ADDED m3',
    'MEMBER_PROMOTED m3',
    'MEMBER_REMOVED m2',
    'MEMBER_UPDATED m3',
  ]);
});

test('does not record earlier events that it observes while it catches up', () => {
  const host = new Host().start().set({ leaderId: 2n, term: 7 });
  host.members(member(1), member(2), member(3)).set({ published: true }).set({});
  expect(host.lines).toEqual(['STARTED m1']);
});

test('survives restarts, and distinguishes a crash from a clean stop', () => {
  const host = new Host().start();
  const stopped = jest.fn();
  host.recorded.stop(stopped);
  host.set({ leaderId: 1n, term: 2 });
  expect(stopped).not.toHaveBeenCalled();
  host.tasks.run();
  expect(stopped).toHaveBeenCalledTimes(1);
  host.start().tasks.run();
  expect(host.start().lines).toEqual([
    'STARTED m1',
    'STOPPED m1',
    'STARTED m1',
    'STARTED m1 unclean',
  ]);
});

test('drops the oldest elections, but not the other events', () => {
  const host = new Host().start();
  for (let term = 1; term <= EVENTS_PER_TYPE_MAX + 5; term++) host.set({ leaderId: 1n, term });
  expect(host.lines).toHaveLength(EVENTS_PER_TYPE_MAX + 1);
  expect(host.lines.slice(0, 2)).toEqual(['STARTED m1', 'LEADER_ELECTED m1 6']);
});

test('reads a file of format 1', () => {
  const host = new Host();
  host.files.replaceSync('events', Buffer.from('01120b08e8071001180122026d31', 'hex'));
  expect(host.start().lines).toEqual(['STOPPED m1', 'STARTED m1']);
});

test.each([[[]], [[2, 0]], [[1, 0x12, 0x7f]]])('starts despite the invalid file %j', (bytes) => {
  const host = new Host();
  host.files.replaceSync('events', Uint8Array.from(bytes));
  expect(host.start().lines).toEqual(['STARTED m1']);
  expect(host.warnings).toHaveLength(1);
});

test('stops even if the history cannot be saved', () => {
  const host = new Host();
  host.files.replace = (_name, _bytes, done) => {
    host.tasks.yieldTo(() => done({ code: 'ENOSPC', message: 'no space' }));
  };
  const stopped = jest.fn();
  host.start().recorded.stop(stopped);
  host.tasks.run();
  expect(stopped).toHaveBeenCalledTimes(1);
  expect(host.warnings).toEqual(['failed to save the event history']);
});
