import { NO_PROBE, type LogFields } from '@conclave/base';
import type { ReplicaContext } from '../context.js';
import { SlotTable } from '../raft/slot-table.js';
import { Leadership } from './leadership.js';
import { reportSlowSync } from '../telemetry/reports.js';

function lines(): { probe: typeof NO_PROBE; seen: [string, string, LogFields][] } {
  const seen: [string, string, LogFields][] = [];
  const probe = {
    ...NO_PROBE,
    log: (level: string, message: string, fields: LogFields = {}) =>
      void seen.push([level, message, fields]),
  };
  return { probe, seen };
}

test("logs the election, change and loss of a leader with etcd's messages", () => {
  const { probe, seen } = lines();
  const [raft, slots] = [{ term: 0 }, new SlotTable()];
  const machine = { members: [], leases: { promote() {}, demote() {} } };
  const context = { options: { memberId: 0xan }, replica: {}, raft, slots, machine, probe };
  const leadership = new Leadership(context as unknown as ReplicaContext);
  const update = (id: bigint, isLeader: boolean, term: number, nowMs: number): boolean => {
    raft.term = term;
    return leadership.update(
      { leader: slots.slotOf(id), role: isLeader ? 'leader' : 'follower' },
      nowMs,
    );
  };
  expect(update(0xbn, false, 2, 100)).toBe(true);
  expect(update(0xbn, false, 2, 200)).toBe(false);
  expect(update(0xan, true, 3, 300)).toBe(true);
  expect(update(0n, false, 3, 400)).toBe(true);
  expect(seen.map(([level, message]) => `${level} ${message}`)).toEqual([
    'info raft.node: a elected leader b at term 2',
    'info raft.node: a changed leader from b to a at term 3',
    'info raft.node: a lost leader a at term 3',
  ]);
  expect(leadership.sinceMs).toBe(300);
});

test('logs a slow log write as a warning with the expected duration', () => {
  const { probe, seen } = lines();
  reportSlowSync(probe, 1_234.5, 1_000);
  const fields = { took: '1.234s', 'expected-duration': '1s' };
  expect(seen).toEqual([['warn', 'slow fdatasync', fields]]);
});
