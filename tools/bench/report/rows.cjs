'use strict';
// The rows of the report's main table, in order. A row compares `figure` of `system`, measured by
// `scenario`, with the same figure of the newest etcd. A higher rate is better; for other units, lower is.

const { GATEWAY, OURS } = require('./scenarios.cjs');

const throughput = (id, what, scenario = id, system = OURS) => ({
  ...{ id, what, scenario, system, figure: 'perSecond', unit: '/s' },
});
const cost = (id, what, scenario, figure, unit, system = OURS) => ({
  ...{ id, what, scenario, system, figure, unit },
});

const ROWS = [
  throughput('put-1', 'Put throughput, 1 client'),
  throughput('put-100', 'Put throughput, 100 clients'),
  throughput('put-1000', 'Put throughput, 1,000 clients'),
  throughput('put-three', 'Put throughput, 1,000 clients, 3 members on one machine'),
  throughput(
    'put-through',
    'Put throughput, 1,000 clients, through a gateway',
    'put-1000',
    GATEWAY,
  ),
  throughput('get-100', 'Get throughput, 100 clients'),
  throughput('get-1000', 'Get throughput, 1,000 clients'),
  throughput(
    'get-through',
    'Get throughput, 1,000 clients, through a gateway',
    'get-1000',
    GATEWAY,
  ),
  throughput('keepalive', 'Lease keepalive throughput, 1,000 clients'),
  throughput(
    'watchers',
    'Watch events to 100,000 watchers, through a gateway',
    'watchers',
    GATEWAY,
  ),
  cost('get-open', 'Get latency (p50) at 5,000 requests/s', 'get-open', 'p50', 'ms'),
  cost('put-open', 'Put latency (p50) at 5,000 requests/s', 'put-open', 'p50', 'ms'),
  cost('get-gateway', 'Member CPU per 100,000 gateway gets', 'get-1000', 'memberCpu', 's', GATEWAY),
  cost('put-gateway', 'Member CPU per 100,000 gateway puts', 'put-1000', 'memberCpu', 's', GATEWAY),
  cost('deletes', 'Time for 5,000 sequential conditional deletes', 'deletes', 'seconds', 's'),
  cost('range', 'CPU for one 98 MiB range', 'range', 'cpuSeconds', 's'),
  cost('range-others', 'Maximum get latency during that range', 'range', 'othersMaxMs', 'ms'),
  cost('join', 'Write latency (p99) while a new member catches up', 'join', 'p99Ms', 'ms'),
  cost('memory', 'Resident memory, puts from 1,000 clients', 'put-1000', 'memoryMib', 'MiB'),
  cost('idle', 'CPU of an idle member, 3 members', 'idle', 'cpuPerCent', '%'),
  cost('start', 'CPU to start a member', 'start', 'cpuSeconds', 's'),
];

module.exports = { ROWS };
