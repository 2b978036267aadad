'use strict';
// The scenarios that the report measures.

/** Conclave, accessed directly and through a gateway. */
const OURS = 'Conclave';
const GATEWAY = 'Conclave, gateway';
/** Placeholder for every measured etcd version. */
const ETCD = 'etcd';
/** Placeholder for the newest etcd version. */
const NEWEST = 'newest etcd';

/** Returns the name of the same system in the build that `--against` selects. */
const baselineOf = (system) => `${system} (baseline)`;

/** Consecutive scenarios with the same stage share its processes. */
const ONE = { members: 1, gateways: 1 };

const THREE = { members: 3 };
const NONE = { members: 0 };

const load = (id, title, options, systems = [OURS, ETCD]) => ({
  ...{ id, title, systems, stage: ONE, measure: 'load', isFilled: true },
  options: { clients: 1_000, conns: 100, ...options },
});
/** Describes one line of a plot. */
const costOf = (system) => ({ system, figure: 'cpu' });
const curve = (id, title, rest) => ({
  ...{ id, title, unit: 'Server CPU seconds per 100,000 requests', systems: [OURS, NEWEST] },
  lines: [OURS, NEWEST].map(costOf),
  ...rest,
});

/**
 * The scenarios in order of execution. `measure` names an entry of measures.mjs, which receives
 * `options`. A curve is measured once for each of the `values` of `option`, and plotted as `lines`.
 */
const SCENARIOS = [
  load('get-1000', 'get, 1,000 clients', { command: 'get' }, [OURS, GATEWAY, ETCD]),
  load('get-100', 'get, 100 clients', { command: 'get', clients: 100 }),
  load('get-open', 'get, open loop at 5,000/s', { command: 'get', rate: 5_000 }),
  load('put-1000', 'put, 1,000 clients', { command: 'put' }, [OURS, GATEWAY, ETCD]),
  load('put-100', 'put, 100 clients', { command: 'put', clients: 100 }),
  load('put-1', 'put, 1 client', { command: 'put', clients: 1 }),
  load('put-open', 'put, open loop at 5,000/s', { command: 'put', rate: 5_000 }),
  load('keepalive', 'lease keepalive, 1,000 clients', { command: 'keepalive' }),
  curve('connections', 'Connections', {
    ...{ stage: ONE, measure: 'load', isFilled: true, x: 'connections shared by 1,000 clients' },
    ...{ option: 'conns', values: [1, 10, 100, 1_000] },
    options: { command: 'mix', reads: 0.5, clients: 1_000 },
  }),
  {
    ...{ id: 'watchers', title: '100,000 watchers of one key', systems: [GATEWAY, NEWEST] },
    ...{ stage: ONE, measure: 'fanOut' },
    options: { watchers: 100_000, conns: 100, deliveries: 400_000 },
  },
  curve('fan-out', 'Watchers', {
    ...{ stage: ONE, measure: 'fanOut', x: 'watchers of one key' },
    ...{ option: 'watchers', values: [100, 1_000, 10_000] },
    ...{ unit: 'Server CPU seconds per million delivered events' },
    ...{ systems: [OURS, GATEWAY, NEWEST], lines: [OURS, GATEWAY, NEWEST].map(costOf) },
    options: { conns: 100, deliveries: 400_000 },
  }),
  {
    ...load('get-auth', 'get, 1,000 clients, authentication', { command: 'get' }, [OURS, GATEWAY]),
    ...{ stage: { members: 1, gateways: 1 }, measure: 'securedLoad' },
  },
  {
    ...{ id: 'deletes', title: '5,000 sequential deletes', systems: [OURS, ETCD] },
    ...{ stage: { members: 1 }, measure: 'deletes' },
    options: { command: 'delete', keys: 5_000, clients: 1, conns: 1 },
  },
  {
    ...{ id: 'idle', title: 'idle member, 3 members', systems: [OURS, ETCD], isTogether: true },
    ...{ stage: THREE, measure: 'idleCpu', options: { seconds: 3 } },
  },
  {
    ...load('put-three', 'put, 1,000 clients, 3 members', { command: 'put' }),
    stage: THREE,
  },
  {
    ...{ id: 'range', title: 'a range of 98 MiB', systems: [OURS, ETCD] },
    ...{ stage: { members: 1 }, measure: 'range', isFilled: true },
    options: { keys: 100_000, valSize: 1_000 },
  },
  {
    ...{ id: 'start', title: 'a start', systems: [OURS, ETCD] },
    ...{ stage: NONE, measure: 'start', options: {} },
  },
  {
    ...{ id: 'join', title: 'a member joins', systems: [OURS, NEWEST] },
    ...{ stage: NONE, measure: 'join', options: { keys: 100_000, rate: 1_000, seconds: 2 } },
  },
  curve('keys', 'Stored keys', {
    ...{ stage: { members: 1 }, measure: 'load', isFilled: true, x: 'stored keys' },
    ...{ option: 'keys', values: [1_000, 10_000, 100_000, 300_000] },
    options: { command: 'mix', reads: 0.5, clients: 1_000, conns: 100 },
  }),
  curve('leases', 'Leases', {
    ...{
      stage: { members: 1 },
      measure: 'leasedPuts',
      isFilled: true,
      x: 'leases with attached keys',
    },
    ...{ option: 'leases', values: [100, 1_000, 10_000, 100_000] },
    options: { clients: 1_000, conns: 100 },
  }),
  curve('gateways', 'Gateways', {
    ...{ stage: { members: 1, gateways: 4 }, isFilled: true, systems: [GATEWAY] },
    ...{ measure: 'gatewaySubset', x: 'gateways', option: 'gatewayCount', values: [1, 2, 3, 4] },
    lines: [
      { name: 'the member', system: GATEWAY, figure: 'memberCpu' },
      { name: 'all gateways', system: GATEWAY, figure: 'gatewayCpu' },
    ],
    options: { command: 'mix', reads: 0.5, clients: 1_000, conns: 100 },
  }),
];

module.exports = { ETCD, GATEWAY, NEWEST, OURS, SCENARIOS, baselineOf };
