import type { MemberRecord } from '@conclave/statemachine';
import { revisionBound } from '@conclave/statemachine';
import { StandbyLag, missingStandbys } from './standby-lag.js';

test('the lag is the number and the age of the entries that the standby lacks', () => {
  const lag = new StandbyLag();
  const members = [{ id: 1n }, { id: 2n, isStandby: true }] as MemberRecord[];
  const at = (second: number, commitIndex: number, match: number, isLeader = true): number[] => {
    const values: number[] = [];
    const probe = { clear() {}, gauge: (_name: string, value: number) => void values.push(value) };
    const replica = { isLeader, commitIndex, nowMs: 1_000 * second, memberId: 1n };
    lag.collect(probe, { ...replica, machine: { members }, matchIndex: () => match });
    return values.slice(1);
  };
  expect([at(0, 10, 10), at(1, 20, 10), at(2, 30, 10), at(9, 30, 20)]).toEqual([
    [0, 0],
    [10, 0],
    [20, 1],
    [10, 7],
  ]);
  for (let second = 10; second < 5_000; second++) at(second, 30 + second, 20);
  expect([at(5_000, 9_000, 20), at(5_001, 9_000, 9_000)]).toEqual([
    [8_980, 4_998],
    [0, 0],
  ]);
  expect(at(5_002, 9_001, 0, false)).toEqual([]);
});

test('a removed standby counts as missing for a day', () => {
  const machine = { missingStandbys: 1, recoveryStamp: revisionBound(Date.UTC(2027, 0, 1)) };
  expect([23, 25].map((hour) => missingStandbys(machine, Date.UTC(2027, 0, 1, hour)))).toEqual([
    1, 0,
  ]);
});
