/** The scenarios of the `report` and `recovery` commands, and the rows of their tables. */
import { GATEWAY, OURS, type Series } from '../results.js';
import type { MEASURES, Settings } from './measures.js';
import { PEER, type StageSetup } from './stage.js';

export interface Scenario {
  /** Consecutive scenarios with the same stage object share its processes. */
  readonly stage: StageSetup;
  readonly measure: keyof typeof MEASURES;
  /** Defaults to Conclave and etcd. */
  readonly systems?: readonly string[];
  readonly settings?: Partial<Settings>;
  /** If set, the scenario appears under this title in the table of loads. */
  readonly title?: string;
}

/** A higher rate (`/s`) is better. For other units, lower is better. */
export interface Row extends Series {
  readonly id: string;
  readonly title: string;
  readonly scenario: string;
  readonly unit: string;
  /** What the figure is compared with. Defaults to the same figure of etcd. */
  readonly base?: Series;
}

const SHARED = { members: 1, gateways: 1 };
const THREE = { members: 3 };
const WITH_GATEWAY = [OURS, GATEWAY, PEER];
const GETS = { reads: 1 };

const load = (
  title: string,
  settings: Partial<Settings> = {},
  systems = [OURS, PEER],
): Scenario => {
  return { title, stage: SHARED, measure: 'load', settings, systems };
};

/** In order of execution. */
export const REPORT_SCENARIOS: Readonly<Record<string, Scenario>> = {
  'get-1000': load('get, 1,000 clients', GETS, WITH_GATEWAY),
  'get-100': load('get, 100 clients', { ...GETS, clients: 100 }),
  'get-open': load('get, open loop at 5,000/s', { ...GETS, rate: 5_000 }),
  'put-1000': load('put, 1,000 clients', {}, WITH_GATEWAY),
  'put-100': load('put, 100 clients', { clients: 100 }),
  'put-1': load('put, 1 client', { clients: 1 }),
  'put-open': load('put, open loop at 5,000/s', { rate: 5_000 }),
  keepalive: { ...load('lease keepalive, 1,000 clients'), measure: 'keepAlives' },
  watchers: { stage: SHARED, measure: 'fanOut', systems: [GATEWAY, PEER] },
  'fan-out': {
    stage: SHARED,
    measure: 'fanOut',
    systems: WITH_GATEWAY,
    settings: { watchers: 100, rounds: 3 },
  },
  'get-auth': {
    ...load('get, 1,000 clients, authentication', GETS, [OURS, GATEWAY]),
    stage: { members: 1, gateways: 1, auth: true },
  },
  deletes: {
    title: '5,000 sequential deletes',
    stage: { members: 1 },
    measure: 'deletes',
    settings: { keys: 5_000 },
  },
  idle: { stage: THREE, measure: 'idle', settings: { seconds: 3 } },
  'put-three': { ...load('put, 1,000 clients, 3 members'), stage: THREE },
  range: { stage: { members: 1 }, measure: 'range', settings: { valueBytes: 1_000 } },
  // This variable would make Node.js load about 150 certificates that a member does not need.
  start: { stage: { members: 1, env: { NODE_EXTRA_CA_CERTS: '' } }, measure: 'start' },
  join: { stage: { members: 3 }, measure: 'join', settings: { rate: 1_000, seconds: 2 } },
};

export const RECOVERY_SCENARIOS: Readonly<Record<string, Scenario>> = {
  recovery: { stage: THREE, measure: 'recovery' },
};

const rate = (id: string, title: string, scenario = id, system = OURS): Row => {
  return { id, title, scenario, system, figure: 'perSecond', unit: '/s' };
};
/** `source` is `SCENARIO.FIGURE`. */
const cost = (id: string, title: string, source: string, unit: string, system = OURS): Row => {
  const [scenario, figure] = source.split('.') as [string, string];
  return { id, title, scenario, system, figure, unit };
};

export const REPORT_ROWS: readonly Row[] = [
  rate('put-1', 'Put throughput, 1 client'),
  rate('put-100', 'Put throughput, 100 clients'),
  rate('put-1000', 'Put throughput, 1,000 clients'),
  rate('put-three', 'Put throughput, 1,000 clients, 3 members on one machine'),
  rate('put-through', 'Put throughput, 1,000 clients, through a gateway', 'put-1000', GATEWAY),
  rate('get-100', 'Get throughput, 100 clients'),
  rate('get-1000', 'Get throughput, 1,000 clients'),
  rate('get-through', 'Get throughput, 1,000 clients, through a gateway', 'get-1000', GATEWAY),
  rate('keepalive', 'Lease keepalive throughput, 1,000 clients'),
  rate('watchers', 'Watch events to 100,000 watchers, through a gateway', 'watchers', GATEWAY),
  cost('fan-out', 'CPU per million events to 100 watchers', 'fan-out.cpu', 's'),
  cost('fan-out-through', 'The same, through a gateway', 'fan-out.cpu', 's', GATEWAY),
  cost('get-open', 'Get latency (p50) at 5,000 requests/s', 'get-open.p50', 'ms'),
  cost('put-open', 'Put latency (p50) at 5,000 requests/s', 'put-open.p50', 'ms'),
  cost('get-gateway', 'Member CPU per 100,000 gateway gets', 'get-1000.memberCpu', 's', GATEWAY),
  cost('put-gateway', 'Member CPU per 100,000 gateway puts', 'put-1000.memberCpu', 's', GATEWAY),
  cost('deletes', 'Time for 5,000 sequential conditional deletes', 'deletes.seconds', 's'),
  cost('range', 'CPU for one 98 MiB range', 'range.cpuSeconds', 's'),
  cost('range-others', 'Maximum get latency during that range', 'range.othersMaxMs', 'ms'),
  cost('join', 'Write latency (p99) while a new member catches up', 'join.p99Ms', 'ms'),
  cost('memory', 'Resident memory, puts from 1,000 clients', 'put-1000.memoryMib', 'MiB'),
  cost('idle', 'CPU of an idle member, 3 members', 'idle.cpuPerCent', '%'),
  cost('start', 'CPU to start a member', 'start.cpuSeconds', 's'),
];

export const RECOVERY_ROWS: readonly Row[] = [
  cost('save', 'Time to save a backup', 'recovery.saveSeconds', 's'),
  cost('restore', 'Time to restore a backup', 'recovery.restoreSeconds', 's'),
  cost('restart', 'Time until a restarted member serves all keys', 'recovery.restartSeconds', 's'),
];
