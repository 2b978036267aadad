import { type LogFields, NO_PROBE, type Probe } from '@conclave/base';
import type { Alarm, MemberRecord } from '@conclave/statemachine';
import { ClusterLog } from './cluster-log.js';
import { PeerProber } from './peers/peer-prober.js';

interface Line {
  readonly level: string;
  readonly message: string;
  readonly fields: LogFields;
}

function lines(): { probe: Probe; take: () => Line[] } {
  const logged: Line[] = [];
  const probe: Probe = {
    ...NO_PROBE,
    log: (level, message, fields = {}) => void logged.push({ level, message, fields }),
  };
  return { probe, take: () => logged.splice(0) };
}

const member = (id: bigint, fields: Partial<MemberRecord> = {}): MemberRecord => ({
  id,
  peerURLs: [`http://h${id}:2380`],
  isLearner: false,
  name: '',
  clientURLs: [],
  incarnation: 0n,
  feature: 0,
  ...fields,
});

const SELF = { 'cluster-id': 'c', 'local-member-id': '1' };

test("logs each change of members, alarms and version once, with etcd's messages", () => {
  const { probe, take } = lines();
  const machine = {
    members: [member(1n)] as readonly MemberRecord[],
    alarms: [] as readonly Alarm[],
    clusterVersion: '',
  };
  const log = new ClusterLog(probe, machine, { clusterId: 12n, memberId: 1n });
  const poll = (): Line[] => {
    log.poll();
    return take();
  };
  expect(poll()).toEqual([]);
  machine.clusterVersion = '3.6.0';
  machine.members = [member(1n), member(2n, { isLearner: true })];
  const urls = ['http://h2:2380'];
  expect(poll()).toEqual([
    {
      level: 'info',
      message: 'added member',
      fields: {
        ...SELF,
        'added-peer-id': '2',
        'added-peer-peer-urls': urls,
        'added-peer-is-learner': true,
      },
    },
    {
      level: 'info',
      message: 'set initial cluster version',
      fields: { ...SELF, 'cluster-version': '3.6' },
    },
  ]);
  machine.members = [member(1n), member(2n, { name: 'published' })];
  expect(poll()).toMatchObject([
    { message: 'promote member', fields: { 'promoted-member-id': '2' } },
  ]);
  machine.members = [member(1n), member(2n, { peerURLs: ['http://moved:1'] })];
  expect(poll()).toMatchObject([
    { message: 'updated member', fields: { 'updated-remote-peer-urls': ['http://moved:1'] } },
  ]);
  machine.members = [member(1n)];
  machine.alarms = [{ memberId: 1n, alarm: 1 }];
  machine.clusterVersion = '3.7.0';
  expect(poll()).toMatchObject([
    { message: 'removed member', fields: { 'removed-remote-peer-id': '2' } },
    { level: 'warn', message: 'alarm raised', fields: { alarm: 'NOSPACE', from: '1' } },
    { message: 'updated cluster version', fields: { from: '3.6', to: '3.7' } },
  ]);
  machine.alarms = [];
  expect(poll()).toMatchObject([{ level: 'warn', message: 'alarm disarmed' }]);
  expect(poll()).toEqual([]);
});

test('logs an unreachable member after 5 s, and then every 30 s until it reconnects', () => {
  const { probe, take } = lines();
  const connected = new Set([2n]);
  const prober = new PeerProber({
    probe,
    memberId: 1n,
    members: () => [member(1n), member(2n), member(3n)],
    isConnected: (id) => connected.has(id),
  });
  const loggedAt: number[] = [];
  const run = (fromS: number, toS: number): void => {
    for (let s = fromS; s < toS; s++) {
      prober.poll(s * 1_000);
      for (const { message, fields } of take()) {
        expect(message).toBe('prober detected unhealthy status');
        expect(fields).toMatchObject({
          'remote-peer-id': '3',
          error: expect.stringContaining('h3'),
        });
        loggedAt.push(s);
      }
    }
  };
  run(0, 60);
  connected.add(3n);
  run(60, 100);
  connected.delete(3n);
  run(100, 110);
  expect(loggedAt).toEqual([5, 35, 105]);
});
