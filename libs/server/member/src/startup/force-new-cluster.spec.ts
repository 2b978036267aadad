import { NO_PROBE, Random } from '@conclave/base';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { MemoryHome, TaskQueue } from '@conclave/testkit';
import type { RemoteCluster } from '../peers/peers.js';
import { FORCE_RECORD, type ForcePorts } from './force-new-cluster.js';
import { newClusterLog } from './initial-log.js';
import { type OpenMemberOptions, openMember } from './open-member.js';

const FORCE = { forceNewCluster: true };
const IDENTITY = { clusterId: 7n, memberId: 1n, incarnation: 1n };
const peer = (n: number, isLearner = false) => ({
  id: BigInt(n),
  name: `m${n}`,
  peerURLs: [`http://m${n}`],
  isLearner,
});
const THREE = [peer(1), peer(2), peer(3)];
const FIVE = [...THREE, peer(4), peer(5)];

let tasks: TaskQueue;
let home: MemoryHome;
let running: Record<string, Partial<RemoteCluster>>;
beforeEach(() => {
  tasks = new TaskQueue();
  home = new MemoryHome({ log: tasks, state: tasks, random: new Random(1) });
  running = {};
});

/** Opens and closes the member. Returns its term, which forcing increments, or the error. */
function start(flags: Partial<OpenMemberOptions> = {}): number | string {
  const force: ForcePorts = {
    get files() {
      return home.peerFiles;
    },
    recordPath: 'RECORD',
    seeds: [],
    fetchMembers: ([url = ''], done) => {
      const found = running[url];
      const cluster = found ? { clusterId: 7n, members: THREE, ...found } : null;
      tasks.yieldTo(() => done(cluster && null, cluster));
    },
  };
  const plan = home.identity ? null : { identity: IDENTITY, initialLog: newClusterLog(THREE) };
  const options = { logSegmentBytes: 65_536, store: {}, featureSupported: FEATURE_SUPPORTED };
  const ports = { probe: NO_PROBE, scheduler: tasks, fatal: () => undefined, force };
  let result: number | string = 'pending';
  openMember(home, plan, { ...options, ...flags }, ports, (failure, member) => {
    result = failure?.message ?? member?.log.hardState.term ?? 0;
  });
  tasks.run();
  home.crash(true);
  return result;
}

test('the flag acts once while it stays set, even if no member is reachable', () => {
  expect([start(), start(FORCE), start(FORCE), start(FORCE)]).toEqual([1, 2, 2, 2]);
});

test('the flag acts again after a start without it, or after the record is deleted', () => {
  expect([start(), start(FORCE), start(), start(FORCE)]).toEqual([1, 2, 2, 3]);
  home.peerFiles.remove(FORCE_RECORD, () => undefined);
  tasks.run();
  expect(start(FORCE)).toBe(4);
});

test('a flag that was set when the data was created never acts', () => {
  expect([start(FORCE), start(FORCE)]).toEqual([1, 1]);
});

test.each([
  ['a voter that completes the quorum', { 'http://m2': {} }],
  ['one member that has a leader', { 'http://m2': { members: FIVE, hasLeader: true } }],
  ['members that joined later', { 'http://m2': { members: FIVE }, 'http://m5': { members: FIVE } }],
])('the flag is refused by %s, also after they stop', (_name, members) => {
  start();
  running = members;
  expect(start(FORCE)).toMatch(/can form a quorum with the members that run at http:\/\/m2/);
  running = {};
  expect(start(FORCE)).toMatch(/an earlier start found .* delete RECORD/);
  expect([start(), start(FORCE)]).toEqual([1, 2]);
});

test.each([
  ['a minority', { members: FIVE }],
  ['a learner', { members: [peer(1), peer(2, true), peer(3)] }],
  ['another cluster', { clusterId: 8n, hasLeader: true }],
])('%s does not prevent the flag from acting', (_name, cluster) => {
  start();
  running = { 'http://m2': cluster };
  expect(start(FORCE)).toBe(2);
});
